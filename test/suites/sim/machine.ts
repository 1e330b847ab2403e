import type { Scheduler } from './scheduler.js';

/**
 * The clocks of one simulated machine. Each clock can be wrong in its own way. `rate` is the speed of the monotonic
 * clock, the uptime and the wall clock relative to true time. The guarantees assume 0.99 to 1.01 (docs/guarantees.md).
 */
export class Machine {
  readonly rate: number;
  readonly #scheduler: Scheduler;
  readonly #monotonicOffset: number;
  readonly #wallOffset: number;
  #wallJumps = 0;
  /** The true time spent suspended, which the monotonic clock does not count. */
  #asleepMs = 0;
  #asleepSince: number | undefined;

  /** The offsets are the readings of the monotonic clock and of the wall clock (Unix time) at true time 0. */
  constructor(scheduler: Scheduler, rate: number, monotonicOffsetMs: number, wallOffsetMs: number) {
    this.#scheduler = scheduler;
    this.rate = rate;
    this.#monotonicOffset = monotonicOffsetMs;
    this.#wallOffset = wallOffsetMs;
  }

  /** Never goes backwards. Stops while the machine is suspended. */
  get monotonicMs(): number {
    const { now } = this.#scheduler;
    const asleep = this.#asleepMs + (this.#asleepSince === undefined ? 0 : now - this.#asleepSince);
    return this.#monotonicOffset + (now - asleep) * this.rate;
  }

  /** Keeps running while the machine is suspended. */
  get uptimeMs(): number {
    return this.#monotonicOffset + this.#scheduler.now * this.rate;
  }

  /** Unix time. Keeps running while the machine is suspended, and can jump. */
  get wallMs(): number {
    return this.#wallOffset + this.#wallJumps + this.#scheduler.now * this.rate;
  }

  /** Moves the wall clock by `ms`, which may be negative. */
  jumpWall(ms: number): void {
    this.#wallJumps += ms;
  }

  /** Suspends the machine, which stops its monotonic clock. The caller must also pause the machine's processes. */
  sleep(): void {
    this.#asleepSince ??= this.#scheduler.now;
  }

  /** Resumes a suspended machine. */
  wake(): void {
    if (this.#asleepSince === undefined) return;
    this.#asleepMs += this.#scheduler.now - this.#asleepSince;
    this.#asleepSince = undefined;
  }

  /** Converts a duration on this machine's monotonic clock to true time, assuming that the machine stays awake. */
  trueMs(ms: number): number {
    return ms / this.rate;
  }
}
