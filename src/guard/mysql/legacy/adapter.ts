/** `open` and the deprecated `run` for the transactions of another library. */
import {
  checkExecuted,
  RECIPES,
  type TransactionAdapter,
  type TransactionFence,
  type TransactionTenure,
  type TransactionWork,
  warnAfterCommit,
} from '../../core/adapter.js';
import { copyLease, leasesOf } from '../../core/fence.js';
import { finished } from '../../core/finished.js';
import { withHandle } from '../../core/legacy/open.js';
import type { Observe } from '../../core/observer.js';
import { type Attempt, withRetries } from '../../core/retry.js';
import { FenceError } from '../../core/sql-errors.js';
import type { Applied, LeaseInput, Outcome, Rejected, Stale } from '../../core/types.js';
import { commitError, ENDED_EARLY, hasCode, RETRYABLE } from '../enter.js';
import { join, type Request } from '../join.js';
import { warnIfNested } from '../open-transaction.js';
import { DOES_NOT_EXIST, TIMEOUTS } from '../transaction.js';

export function legacyCalls<Tx>(
  adapter: TransactionAdapter<Tx>,
  limitMs: number,
  observe: Observe,
): Pick<TransactionFence<Tx>, 'run' | 'open'> {
  const run = async <T>(
    given: LeaseInput | readonly LeaseInput[],
    work: TransactionWork<Tx, T>,
    raised: boolean,
  ): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    const attempts: Progress<T>[] = [];
    return observe(leases, await withRetries(() => attempt(adapter, { leases, limitMs, raised }, work, attempts)));
  };

  return {
    run: (lease, work) => run(lease, work, false),
    async open(given) {
      const lease = copyLease(given);
      const runAfterOpen: TransactionTenure<Tx>['run'] = (work) => run(lease, work, true);
      return withHandle(await run(lease, () => undefined, false), lease, runAfterOpen);
    },
  };
}

/** The progress of one attempt. The library may wrap or replace an error, so the attempt keeps its own record. */
interface Progress<T> {
  joined?: Applied<undefined> | Stale | Rejected;
  failure?: { readonly error: unknown };
  committed?: Applied<T>;
  /** Set if the guard could not end the transaction, so that the server closes the connection. */
  closing?: true;
  /** Set if the work's transaction had already ended when a statement timed out. */
  endedEarly?: boolean;
}

/** Makes one attempt, and appends its progress to `attempts`. */
async function attempt<Tx, T>(
  adapter: TransactionAdapter<Tx>,
  request: Request,
  work: TransactionWork<Tx, T>,
  attempts: Progress<T>[],
): Promise<Attempt<T>> {
  const previous = attempts.at(-1);
  const progress: Progress<T> = {};
  attempts.push(progress);
  try {
    await adapter.transaction((tx) => guarded(adapter, tx, request, work, progress));
  } catch (thrown) {
    const { joined, failure, committed } = progress;
    if (committed !== undefined) {
      warnAfterCommit(thrown);
      return committed;
    }
    if (progress.endedEarly) throw new Error(ENDED_EARLY, { cause: thrown });
    if (joined !== undefined && joined.status !== 'applied') return joined;
    // On a closed connection the library's rollback fails too, and some libraries report only that.
    const cause = failure === undefined ? thrown : failure.error;
    // The library's pool may hand out the previous attempt's connection before it notices that it is closed.
    if (previous?.closing && joined === undefined && failure === undefined)
      return { status: 'again', cause, last: false };
    // The wait for a single fence used the whole limit, so it is not retried.
    if (joined === undefined && hasCode(cause, TIMEOUTS))
      return { status: 'again', cause, last: request.leases.length === 1 };
    if (hasCode(cause, RETRYABLE)) return { status: 'again', cause, last: false };
    throw cause;
  }
  if (progress.committed !== undefined) return progress.committed;
  throw new TypeError(
    `the adapter's transaction must begin a new transaction, await the work and pass its error on: see ${RECIPES}`,
  );
}

/**
 * Runs the work in the library's transaction, and ends that transaction. One call commits and restores the session's
 * settings. If the library committed later, a holder that paused in between would lock the fence without a limit.
 *
 * Only the server limits the time. If a timer abandoned the work, the library would release the connection, and the
 * work's next statement would run on it outside the transaction.
 */
async function guarded<Tx, T>(
  adapter: TransactionAdapter<Tx>,
  tx: Tx,
  request: Request,
  work: TransactionWork<Tx, T>,
  progress: Progress<T>,
): Promise<void> {
  // Some libraries call the work again after an error.
  if (progress.committed !== undefined) return;
  delete progress.joined;
  delete progress.failure;
  await warnIfNested(adapter, tx);
  const leave = async (commit: boolean): Promise<unknown> => adapter.execute(tx, `call fencing_leave(${commit})`);
  try {
    const joined = await join(adapter, tx, request);
    progress.joined = joined;
    if (joined.status !== 'applied') throw new FenceError(joined);
    const value = finished(work, await work(tx));
    checkExecuted(value);
    await leave(true).catch(commitError);
    progress.committed = { ...joined, value };
  } catch (error) {
    progress.failure = { error };
    // DDL commits before it waits for a lock. A retry after its timeout would repeat the committed writes.
    if (progress.joined?.status === 'applied' && hasCode(error, TIMEOUTS)) {
      progress.endedEarly = await adapter.execute(tx, 'rollback to savepoint fencing_guard').then(
        () => false,
        (cause: unknown) => hasCode(cause, [DOES_NOT_EXIST]),
      );
    }
    // If this fails, the connection is lost or the library's rollback closes it. No changed setting survives either.
    await leave(false).catch(() => {
      progress.closing = true;
    });
    throw error;
  }
}
