import { performance } from 'node:perf_hooks';

/** The clocks and timers of the admission layer and the pipeline. The simulator supplies its own. */
export interface Clock {
  /** Reads the monotonic clock. */
  nowMs(): number;
  unixMs(): number;
  /** Calls `fire` once after `delayMs`, without keeping the process alive. The returned function cancels the timer. */
  after(delayMs: number, fire: () => void): () => void;
}

/** The real clocks and timers. */
export const SYSTEM_CLOCK: Clock = {
  nowMs: () => performance.now(),
  unixMs: () => Date.now(),
  after(delayMs, fire) {
    const timer = setTimeout(fire, delayMs).unref();
    return () => {
      clearTimeout(timer);
    };
  },
};
