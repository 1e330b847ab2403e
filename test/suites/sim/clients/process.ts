import { nextInt, type Random } from '../../../../src/base/random.js';
import type { Machine } from '../machine.js';
import { between } from '../random.js';
import type { Scheduler } from '../scheduler.js';

/** The minimum delay of a Node.js timer, in milliseconds. */
const MIN_TIMER_MS = 1;
/** The maximum lateness of a timer, and of a deferred event after the process resumes, in milliseconds. */
const LATE_MS = 1;

/**
 * A client process on a simulated machine. Its timers and incoming messages are deferred while it is halted, and
 * discarded once it has ended.
 */
export class ClientProcess {
  readonly machine: Machine;
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  /** The reasons why the process is halted: it was stopped (SIGSTOP), or its machine is suspended. */
  readonly #halts = new Set<'stopped' | 'asleep'>();
  #deferred: (() => void)[] = [];
  #ended = false;
  readonly #atEnd = new Set<() => void>();

  constructor(machine: Machine, scheduler: Scheduler, random: Random) {
    this.machine = machine;
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** False while the process is halted, and after it has ended. */
  get running(): boolean {
    return !this.#ended && this.#halts.size === 0;
  }

  /** True once {@link end} was called. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Calls `fire` after `ms` on the machine's monotonic clock. Returns a function that cancels the timer. */
  after(ms: number, fire: () => void): () => void {
    const dueMs = this.machine.monotonicMs + Math.max(MIN_TIMER_MS, ms);
    let open = true;
    let cancel: () => void = () => undefined;
    const close = (): void => {
      open = false;
      cancel();
    };
    const fireIfDue = (): void => {
      if (!open) return;
      // The monotonic clock stops during a suspend, so the timer may not be due yet.
      if (this.machine.monotonicMs < dueMs) arm();
      else {
        close();
        fire();
      }
    };
    const arm = (): void => {
      const leftMs = this.machine.trueMs(dueMs - this.machine.monotonicMs);
      cancel = this.#scheduler.after(leftMs + between(this.#random, 0, LATE_MS), () => {
        this.deliver(fireIfDue);
      });
    };
    arm();
    return close;
  }

  /** Calls `run` after the events that are already due, like `setImmediate`. */
  soon(run: () => void): void {
    this.#scheduler.after(0, () => {
      this.deliver(run);
    });
  }

  /** Handles an event now, or defers it while the process is halted. */
  deliver(run: () => void): void {
    if (this.#ended) return;
    if (this.#halts.size > 0) this.#deferred.push(run);
    else run();
  }

  /** Halts the process until {@link resume} is called with the same reason. */
  halt(why: 'stopped' | 'asleep'): void {
    if (!this.#ended) this.#halts.add(why);
  }

  /** Removes one reason to halt. If none is left, overdue timers and deferred messages run in random order. */
  resume(why: 'stopped' | 'asleep'): void {
    if (!this.#halts.delete(why) || this.#halts.size > 0) return;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (let left = deferred.length; left > 0; left--) {
      const [next] = deferred.splice(nextInt(this.#random, 0, left - 1), 1);
      if (next === undefined) continue;
      this.#scheduler.after(between(this.#random, 0, LATE_MS), () => {
        this.deliver(next);
      });
    }
  }

  /** Calls `run` when the process ends. Returns a function that unregisters it. */
  onEnd(run: () => void): () => void {
    this.#atEnd.add(run);
    return () => {
      this.#atEnd.delete(run);
    };
  }

  /** Kills the process. Only the {@link onEnd} callbacks still run. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const run of this.#atEnd) run();
    this.#atEnd.clear();
    this.#halts.clear();
    this.#deferred = [];
  }
}
