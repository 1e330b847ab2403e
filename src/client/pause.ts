/** An abortable sleep on the client's timers. */
import { onAbort } from './abort.js';
import type { Timers } from './runtime.js';

/** Resolves after `delayMs`, or as soon as one of `signals` is aborted. Never rejects. */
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
