/**
 * Reads and combines the client's clocks. No single clock in Node can measure a lease: the monotonic clock stops while
 * the machine is suspended, the uptime is coarse, and the wall clock can jump. The elapsed time is therefore the
 * maximum over all three. A client cannot detect a pause that freezes all three clocks, such as a paused virtual
 * machine. In that case only the token protects the resource.
 */
import { performance } from 'node:perf_hooks';
import { uptime } from 'node:os';
import { unixMs } from './real-time.js';

/** The three clocks at one moment, in milliseconds. */
export interface Reading {
  /** The monotonic clock. It never goes back, but stops while the machine is suspended. */
  readonly monotonicMs: number;
  /** The time since boot. It keeps running while the machine is suspended. */
  readonly uptimeMs: number;
  /** Unix time. It keeps running while the machine is suspended, but may jump in either direction. */
  readonly wallMs: number;
}

/** The source of clock readings. {@link Reading} describes each clock. */
export interface Clocks {
  monotonicMs(): number;
  /** This clock costs a hundred times as much as the others, because Linux opens and reads a file for it. */
  uptimeMs(): number;
  wallMs(): number;
  /** The resolution of `uptimeMs`, in milliseconds. A reading may be this much too low. */
  uptimeStepMs(): number;
}

/** A point in the client's time. A {@link Timeline} creates it, and {@link elapsedMs} compares two of them. */
export interface Moment extends Reading {
  /** The wall clock with its backward steps removed. */
  readonly wallMs: number;
  /** The sum of the backward steps that were removed from `wallMs`. */
  readonly wallBackMs: number;
  readonly uptimeStepMs: number;
}

/**
 * The wall clock may fall behind the monotonic clock by this much between two readings without counting as a backward
 * step. Such differences come from clock resolution and from rate correction by a time service.
 */
const WALL_NOISE_MS = 5;
/** {@link Timeline.recent} reuses an uptime for this long, in milliseconds. */
const UPTIME_REUSE_MS = 5;

/**
 * Samples the clocks. A client shares one timeline, because frequent samples reduce the time that a backward step of
 * the wall clock can hide.
 */
export class Timeline {
  readonly #clocks: Clocks;
  #last: Reading | undefined;
  /** The last reading for which the uptime was read. */
  #lastFull: Reading | undefined;
  #wallBackMs = 0;
  #lastMessage: object | undefined;

  constructor(clocks: Clocks) {
    this.#clocks = clocks;
  }

  /** Reads all three clocks. Only this reading may decide that a lease is still held. */
  now(): Moment {
    const clocks = this.#clocks;
    this.#lastFull = { uptimeMs: clocks.uptimeMs(), monotonicMs: clocks.monotonicMs(), wallMs: clocks.wallMs() };
    return this.#momentOf(this.#lastFull);
  }

  /**
   * Works like {@link now}, but reuses the last uptime if the other clocks have hardly moved since. The uptime may
   * therefore be too low. That is safe at the start of an interval, which can only seem longer, but not at its end.
   */
  recent(): Moment {
    const full = this.#lastFull;
    if (full === undefined) return this.now();
    const monotonicMs = this.#clocks.monotonicMs();
    const wallMs = this.#clocks.wallMs();
    if (Math.max(monotonicMs - full.monotonicMs, Math.abs(wallMs - full.wallMs)) >= UPTIME_REUSE_MS) return this.now();
    return this.#momentOf({ uptimeMs: full.uptimeMs, monotonicMs, wallMs });
  }

  /**
   * Works like {@link recent}, but the uptime was read after `message` arrived. The reading therefore includes any
   * suspend during the calls to which the message responds, and all of them share one read.
   */
  afterArrival(message: object): Moment {
    if (message === this.#lastMessage) return this.recent();
    this.#lastMessage = message;
    return this.now();
  }

  /** Reads only the monotonic clock. It is enough for timeouts and pauses, which do not concern safety. */
  monotonicMs(): number {
    return this.#clocks.monotonicMs();
  }

  #momentOf(reading: Reading): Moment {
    if (this.#last !== undefined) {
      const wall = reading.wallMs - this.#last.wallMs;
      const monotonic = reading.monotonicMs - this.#last.monotonicMs;
      // Remove the backward step. Otherwise it would cancel out a later forward step, such as a suspend.
      if (wall < monotonic - WALL_NOISE_MS) this.#wallBackMs += monotonic - wall;
    }
    this.#last = reading;
    return {
      monotonicMs: reading.monotonicMs,
      uptimeMs: reading.uptimeMs,
      wallMs: reading.wallMs + this.#wallBackMs,
      wallBackMs: this.#wallBackMs,
      uptimeStepMs: this.#clocks.uptimeStepMs(),
    };
  }
}

/** Returns the milliseconds between two moments, as the maximum over the three clocks. */
export function elapsedMs(from: Moment, to: Moment): number {
  const monotonic = to.monotonicMs - from.monotonicMs;
  const uptimeDelta = to.uptimeMs - from.uptimeMs;
  // After a suspend only the uptime is reliable, and it may be one step too low.
  const uptimeMs = uptimeDelta > monotonic + to.uptimeStepMs ? uptimeDelta + to.uptimeStepMs : uptimeDelta;
  return Math.max(monotonic, uptimeMs, to.wallMs - from.wallMs);
}

/** Returns by how many milliseconds the clocks disagree about the time between two moments. */
export function disagreementMs(from: Moment, to: Moment): number {
  const ahead = elapsedMs(from, to) - (to.monotonicMs - from.monotonicMs);
  return Math.max(ahead, to.wallBackMs - from.wallBackMs);
}

/** `os.uptime()` counts whole seconds on systems that have no finer counter. */
const COARSE_UPTIME_STEP_MS = 1_000;
/** `/proc/uptime` has a resolution of 10 ms, and the Windows tick counter 16 ms. */
const FINE_UPTIME_STEP_MS = 16;

/** The clocks of this process. */
export function systemClocks(): Clocks {
  let stepMs = COARSE_UPTIME_STEP_MS;
  return {
    monotonicMs: () => performance.now(),
    uptimeMs() {
      const uptimeMs = Math.round(uptime() * 1_000);
      // A single fractional reading proves that the counter has the fine resolution.
      if (uptimeMs % 1_000 !== 0) stepMs = FINE_UPTIME_STEP_MS;
      return uptimeMs;
    },
    wallMs: unixMs,
    uptimeStepMs: () => stepMs,
  };
}
