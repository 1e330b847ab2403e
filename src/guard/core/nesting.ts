/**
 * Rejects `fenced` inside the work of another call on the same pool. The inner call could wait for the outer one's
 * connection or rows until the limit, and then commit although the outer one has reported a rollback.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { sharedState } from './shared-state.js';

interface Work {
  readonly source: object;
  /** A timer or a promise keeps its context after the work has ended. */
  running: boolean;
}

const enclosing = sharedState('enclosingWork', () => new AsyncLocalStorage<readonly Work[]>());

const runningWork = (): readonly Work[] => (enclosing.getStore() ?? []).filter(({ running }) => running);

/** Runs `work`, which holds a connection of `source`. */
export async function holding<T>(source: object, work: () => PromiseLike<T> | T): Promise<T> {
  const own: Work = { source, running: true };
  try {
    return await enclosing.run([...runningWork(), own], work);
  } finally {
    own.running = false;
  }
}

/** Throws if the caller is part of work that holds a connection of `source`. */
export function checkNotNested(source: object): void {
  if (runningWork().some((work) => work.source === source))
    throw new TypeError(
      'write or fenced was called inside the work of another fenced on the same pool, and would commit separately. Pass tx ' +
        'on instead. For several domains, give the outer call an array of leases',
    );
}
