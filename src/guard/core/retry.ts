/** Retries operations that a database aborted because of contention. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Outcome } from './types.js';

/** The result of one attempt. `again` asks for another attempt, unless `last` is set. */
export type Attempt<T> = Outcome<T> | { readonly status: 'again'; readonly cause: unknown; readonly last: boolean };

const MAX_ATTEMPTS = 5;
/** The maximum backoff before the second attempt. It doubles with each further attempt. */
const BASE_BACKOFF_MS = 10;

/** Calls `attempt` until it has an outcome, with jittered backoff. Returns `retry` when the attempts run out. */
export async function withRetries<T>(attempt: () => Promise<Attempt<T>>): Promise<Outcome<T>> {
  for (let attempts = 1; ; attempts++) {
    const done = await attempt();
    if (done.status !== 'again') return done;
    if (done.last || attempts === MAX_ATTEMPTS) return { status: 'retry', attempts, cause: done.cause };
    await sleep(Math.random() * BASE_BACKOFF_MS * 2 ** (attempts - 1));
  }
}

/** Like {@link withRetries}, for an operation that reports contention by throwing. Other errors are rethrown. */
export function retryOnError<T>(
  isRetryable: (error: unknown) => boolean,
  operation: () => Promise<Outcome<T>>,
): Promise<Outcome<T>> {
  return withRetries(async (): Promise<Attempt<T>> => {
    try {
      return await operation();
    } catch (cause) {
      if (isRetryable(cause)) return { status: 'again', cause, last: false };
      throw cause;
    }
  });
}
