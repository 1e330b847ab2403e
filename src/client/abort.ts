/**
 * Abort listeners that share one real listener on each signal. A server may pass one signal to thousands of calls, and
 * Node warns of a leak at the eleventh listener.
 */

interface Subscription {
  readonly listeners: Set<() => void>;
  readonly notify: () => void;
}

const doNothing = (): void => undefined;
const subscriptions = new WeakMap<AbortSignal, Subscription>();

/** Calls `listener` once when `signal` aborts, unless it has aborted already. Returns a function that unsubscribes. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal === undefined) return doNothing;
  const subscription = subscriptions.get(signal) ?? subscribe(signal);
  subscription.listeners.add(listener);
  return () => {
    if (!subscription.listeners.delete(listener) || subscription.listeners.size > 0) return;
    subscriptions.delete(signal);
    signal.removeEventListener('abort', subscription.notify);
  };
}

/** Aborts `controller` when `signal` aborts or has aborted. Returns a function that unsubscribes. */
export function follow(signal: AbortSignal | undefined, controller: Pick<AbortController, 'abort'>): () => void {
  if (signal === undefined) return doNothing;
  const abort = (): void => {
    controller.abort(signal.reason);
  };
  if (signal.aborted) abort();
  return onAbort(signal, abort);
}

function subscribe(signal: AbortSignal): Subscription {
  const listeners = new Set<() => void>();
  const notify = (): void => {
    subscriptions.delete(signal);
    for (const listener of listeners) {
      listeners.delete(listener);
      listener();
    }
  };
  signal.addEventListener('abort', notify, { once: true });
  const subscription = { listeners, notify };
  subscriptions.set(signal, subscription);
  return subscription;
}
