import type { Scheduler } from '../scheduler.js';

/**
 * Counts the write operations that start on a disk, so that a fault can strike during a chosen one. Like the disk, the
 * countdown outlives processes.
 */
export class Countdown {
  readonly #scheduler: Scheduler;
  #left = 0;
  #run: (() => void) | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Calls `run` after the `count`th operation from now has started. Replaces any earlier countdown. */
  set(count: number, run: () => void): void {
    this.#left = count;
    this.#run = run;
  }

  /** Cancels the countdown. */
  clear(): void {
    this.#run = undefined;
  }

  /** Counts the start of an operation. */
  began(): void {
    const run = this.#run;
    if (run === undefined || --this.#left > 0) return;
    this.#run = undefined;
    // A separate task lets the caller continue first. It still runs before any operation that takes time has ended.
    this.#scheduler.after(0, run);
  }
}
