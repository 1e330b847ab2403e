/**
 * How long the process keeps its timers waiting. A histogram and not the quantiles of prom-client's own collector, which
 * begin anew at each scrape: of two scrapers only one would see a stall.
 */
import { performance } from 'node:perf_hooks';
import { Histogram, type Registry } from 'prom-client';
import { SECONDS } from './buckets.js';

const EVERY_MS = 20;

/** Measures into `registry` from now on; returns what stops it. */
export function measureLoopDelay(registry: Registry): () => void {
  const delay = new Histogram({
    name: 'fencepost_event_loop_delay_seconds',
    help: `How late a timer of ${EVERY_MS} ms fires; near the election time-out it costs the leadership.`,
    buckets: SECONDS,
    registers: [registry],
  });
  let last = performance.now();
  const timer = setInterval(() => {
    const now = performance.now();
    delay.observe(Math.max(0, now - last - EVERY_MS) / 1_000);
    last = now;
  }, EVERY_MS).unref();
  return () => {
    clearInterval(timer);
  };
}
