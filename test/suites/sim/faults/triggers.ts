import type { Step } from '../observation.js';
import type { Scheduler } from '../scheduler.js';

interface Awaited {
  readonly until: number;
  readonly test: (step: Step) => boolean;
  readonly act: () => void;
}

/** Lets a fault wait for a particular step of a member instead of starting at a fixed time. Each run has one. */
export class StepTriggers {
  readonly #scheduler: Scheduler;
  readonly #awaited = new Set<Awaited>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Calls `act` once, right after the first step that passes `test`, while that step's effects are in flight. Does
   * nothing if no such step occurs within `ms`.
   */
  when(ms: number, test: (step: Step) => boolean, act: () => void): void {
    this.#awaited.add({ until: this.#scheduler.now + ms, test, act });
  }

  /** Removes all triggers. */
  clear(): void {
    this.#awaited.clear();
  }

  /** Tests all triggers against a member's step. */
  stepped(step: Step): void {
    for (const awaited of this.#awaited) {
      if (step.at > awaited.until) this.#awaited.delete(awaited);
      else if (awaited.test(step)) this.#fire(awaited);
    }
  }

  #fire(awaited: Awaited): void {
    this.#awaited.delete(awaited);
    this.#scheduler.soon(awaited.act);
  }
}
