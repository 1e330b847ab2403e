import { VirtualTime } from '../../support/virtual-time.js';

/**
 * The true time of a simulated run, which no simulated process can read. Everything that happens is a task of this
 * scheduler, so the seed determines the order of all events. The caller must let promises settle between two tasks.
 */
export class Scheduler extends VirtualTime {
  /** Callbacks to run immediately after the current task. */
  #following: (() => void)[] = [];
  #running = false;

  /** Calls `run` right after the current task, before any other. If no task is running, `run` becomes a new task. */
  soon(run: () => void): void {
    if (this.#running) this.#following.push(run);
    else this.after(0, run);
  }

  override runNext(end: number): boolean {
    this.#running = true;
    const ran = super.runNext(end);
    if (this.#following.length > 0) {
      // The callbacks may append to this array during the loop.
      for (const run of this.#following) run();
      this.#following = [];
    }
    this.#running = false;
    return ran;
  }
}
