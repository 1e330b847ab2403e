import { setTimeout as sleep } from 'node:timers/promises';

/** Returns undefined or false for as long as the wait must go on. */
export type Condition<T> = () => T | undefined | false | Promise<T | undefined | false>;

export interface Polling {
  /** Even on a very busy machine, only a broken run reaches the default. */
  readonly limitMs?: number;
  readonly everyMs?: number;
  /** Returns diagnostics for the timeout error. */
  readonly more?: (() => string) | undefined;
}

/** Polls until `condition` returns a value other than undefined or false, and returns it. A timeout names `what`. */
export async function until<T>(
  what: string,
  condition: Condition<T>,
  { limitMs = 90_000, everyMs, more = () => '' }: Polling = {},
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const result = condition();
    const value = await result;
    if (value !== undefined && value !== false) return value;
    if (performance.now() > end) throw new Error(`timed out after ${limitMs} ms waiting for ${what}\n${more()}`);
    // An asynchronous condition usually sends a call, which costs more than a look at a variable.
    await sleep(everyMs ?? (result instanceof Promise ? 20 : 5));
  }
}
