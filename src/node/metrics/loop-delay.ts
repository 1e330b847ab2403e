/**
 * Measures event-loop delay as a histogram. The quantiles of prom-client's own collector are reset at each scrape, so
 * only one of two scrapers would see a stall.
 */
import { performance } from 'node:perf_hooks';
import { Histogram, type Registry } from 'prom-client';
import { SECONDS } from './buckets.js';

const EVERY_MS = 20;

/** Starts measuring into `registry`. Returns a function that stops the measurement. */
export function measureLoopDelay(registry: Registry): () => void {
  const delay = new Histogram({
    name: 'fencepost_event_loop_delay_seconds',
    help: `How late a ${EVERY_MS} ms timer fires; a delay near the election timeout causes a leader change.`,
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
