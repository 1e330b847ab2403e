/** The time limit for the work of a guarded operation. Without it, a hung holder would block its successor. */
import { GuardError } from './guard-error.js';

const DEFAULT_WORK_MS = 10_000;
const MAX_WORK_MS = 3_600_000;

/** Options of every guard that runs the caller's work in this process. */
export interface WorkTimeOptions {
  /**
   * The time limit for the work of one operation, in milliseconds: an integer from 1 to 3 600 000. Default: the
   * lease's TTL, or 10 000 for a lease without one.
   * The guard abandons work that exceeds it, so that a hung holder does not block its successor.
   */
  readonly workTimeoutMs?: number;
}

/** Returns `workTimeoutMs` or its default. Throws a TypeError if the value is invalid. */
export function workTimeoutOf({ workTimeoutMs = DEFAULT_WORK_MS }: WorkTimeOptions): number {
  if (!Number.isInteger(workTimeoutMs) || workTimeoutMs < 1 || workTimeoutMs > MAX_WORK_MS) {
    throw new TypeError(`workTimeoutMs must be an integer from 1 to ${MAX_WORK_MS}, not ${workTimeoutMs}`);
  }
  return workTimeoutMs;
}

/** The work exceeded its time limit. One of its statements may still be running. */
export class WorkTimeoutError extends GuardError {
  constructor(message: string, options?: ErrorOptions) {
    super('WORK_TIMEOUT', message, options);
    this.name = 'WorkTimeoutError';
  }
}

/** Returns the error for work that exceeded its limit. `result` says what became of its changes. */
export function workTimeoutError(
  leases: readonly { readonly domain: string }[],
  limitMs: number,
  result: string,
): Error {
  const domains = leases.map(({ domain }) => domain).join(', ');
  return new WorkTimeoutError(
    `the guarded work on ${domains} did not finish within workTimeoutMs = ${limitMs}: ${result}. ` +
      'Shorten the work, or raise that option of the guard',
  );
}

/** Waits up to `limitMs` for `work`. On timeout, calls `onTimeout`, which may stop the work, and throws its result. */
export async function withTimeout<T>(work: Promise<T>, limitMs: number, onTimeout: () => Error): Promise<T> {
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    reject(onTimeout());
  }, limitMs);
  try {
    return await Promise.race([work, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
