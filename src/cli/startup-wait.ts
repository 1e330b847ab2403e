import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../client/error-codes.js';
import { FencepostError } from '../client/errors.js';

/** The errors that a cluster can cause while it is starting. */
const NOT_UP: ReadonlySet<ErrorCode> = new Set([
  'UNREACHABLE',
  'NOT_FORMED',
  'NO_LEADER',
  'LEADER_CHANGED',
  'NODE_BEHIND',
  'SHUTTING_DOWN',
  'TIMED_OUT',
  'TOO_MANY_HELD_CALLS',
]);
const PAUSE_MS = 200;

/** Spends `--wait-ms` on a cluster that is not up yet. The wait begins with the constructor. */
export class StartupWait {
  readonly #waitMs: number;
  readonly #startedAt = performance.now();

  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** The wait left for the queue. Only whole seconds are deducted, so a running cluster gets the wait as typed. */
  leftMs(): number {
    const spentMs = Math.floor((performance.now() - this.#startedAt) / 1_000) * 1_000;
    // With 0 the request would not queue, and would be rejected as `held` instead of `wait_over`.
    return Math.max(Math.min(this.#waitMs, 1), this.#waitMs - spentMs);
  }

  /** Repeats `call` while the wait lasts and the call fails, without any effect, because the cluster is not up. */
  async repeat<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        const notUp = error instanceof FencepostError && error.outcome === 'not-done' && NOT_UP.has(error.code);
        if (!notUp || performance.now() + PAUSE_MS >= this.#startedAt + this.#waitMs) throw error;
      }
      await sleep(PAUSE_MS);
    }
  }
}
