/** Waiting on the client's own timers. */
import { onAbort } from './abort.js';
import type { Timers } from './runtime.js';

/** Resolves after `delayMs`, or at once when a signal aborts or has aborted; says nothing of which it was. */
export function pause(
  timers: Timers,
  delayMs: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  return new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted === true)) {
      resolve();
      return;
    }
    const end = (): void => {
      cancel();
      for (const unsubscribe of subscriptions) unsubscribe();
      resolve();
    };
    const cancel = timers.set(delayMs, end);
    const subscriptions = signals.map((signal) => onAbort(signal, end));
  });
}
