import { setTimeout as sleep } from 'node:timers/promises';

/** The defaults suit a condition within the test's own process. */
interface Polling {
  readonly limitMs?: number;
  readonly everyMs?: number;
  /** Returns diagnostics for the timeout error. */
  readonly more?: (() => string) | undefined;
}

/** Polls until `condition` returns a value other than undefined or false, and returns it. A timeout names `what`. */
export async function until<T>(
  what: string,
  condition: () => T | undefined | false | Promise<T | undefined | false>,
  { limitMs = 20_000, everyMs = 5, more = () => '' }: Polling = {},
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const value = await condition();
    if (value !== undefined && value !== false) return value;
    if (performance.now() > end) throw new Error(`timed out after ${limitMs} ms waiting for ${what}\n${more()}`);
    await sleep(everyMs);
  }
}
