/**
 * Rejects a guarded call inside the work of another call on the same database. The inner call could wait for the outer
 * one's connection or rows until the limit, and would commit even if the outer one is rolled back.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { GuardError } from './guard-error.js';
import { sharedState } from './shared-state.js';

/** A pool or an adapter, which is known before a call takes a connection, or the `database` of the server's report. */
type Source = object | string;

interface Work {
  readonly sources: readonly Source[];
  /** A timer or a promise keeps its context after the work has ended. */
  running: boolean;
}

const enclosing = sharedState('enclosingCalls', () => new AsyncLocalStorage<readonly Work[]>());

const runningWork = (): readonly Work[] => (enclosing.getStore() ?? []).filter(({ running }) => running);

/** Runs `work`, which holds a connection of `sources`. */
export async function holding<T>(sources: readonly Source[], work: () => PromiseLike<T> | T): Promise<T> {
  const own: Work = { sources, running: true };
  try {
    return await enclosing.run([...runningWork(), own], work);
  } finally {
    own.running = false;
  }
}

/** Whether the caller is part of guarded work on any database. */
export function isInsideWork(): boolean {
  return runningWork().length > 0;
}

/** Throws if the caller is part of work that holds a connection of `source`. */
export function checkNotNested(source: Source): void {
  if (runningWork().some(({ sources }) => sources.includes(source))) throw nestingError();
}

/** Throws if the caller is part of any guarded work. It serves a guard that cannot identify its database. */
export function checkOutsideWork(): void {
  if (isInsideWork()) throw nestingError();
}

function nestingError(): GuardError {
  return new GuardError(
    'UNSAFE_USE',
    'a guard was called inside the work of another fenced, and would commit separately. Pass tx on instead. For several ' +
      'domains, give the outer call an array of leases',
  );
}
