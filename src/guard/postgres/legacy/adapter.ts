/** `open` and the deprecated `run` for the transactions of another library. */
import { codesOf } from '../../../base/error-codes.js';
import {
  checkExecuted,
  RECIPES,
  type TransactionAdapter,
  type TransactionFence,
  type TransactionTenure,
  type TransactionWork,
  warnAfterCommit,
} from '../../core/adapter.js';
import { leasesOf } from '../../core/fence.js';
import { finished } from '../../core/finished.js';
import { openHandle, RUN } from '../../core/legacy/open.js';
import type { Reached } from '../../core/moved-back.js';
import type { Observe } from '../../core/observer.js';
import { type Attempt, withRetries } from '../../core/retry.js';
import { FenceError } from '../../core/sql-errors.js';
import type { FencedLease, LeaseInput, Outcome } from '../../core/types.js';
import { checkFound, earlierIncarnationOf, LOCK_TIMEOUT, rejectionOf } from '../enter.js';
import { RETRYABLE } from '../fenced.js';
import type { Entry, Transactions } from '../statements.js';

export function legacyCalls<Tx>(
  adapter: TransactionAdapter<Tx>,
  statements: Transactions<Tx>,
  observe: Observe,
): Pick<TransactionFence<Tx>, 'run' | 'open'> {
  const runs = new Runs(adapter, statements);

  const run = async <T>(
    given: LeaseInput | readonly LeaseInput[],
    work: TransactionWork<Tx, T>,
    { reached } = RUN,
  ): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    return observe(leases, await withRetries(() => runs.attempt(leases, work, reached)));
  };

  return {
    run: (lease, work) => run(lease, work),
    open: (lease) =>
      openHandle<TransactionTenure<Tx>['run']>(lease, (opened, rules) => (work) => run(opened, work, rules)),
  };
}

/** The progress of one attempt. The library may wrap or replace an error, so the attempt keeps its own record. */
interface Progress<T> {
  entry?: Entry;
  earlierIncarnation?: string | undefined;
  done?: { readonly value: T };
}

/**
 * The attempts of `run`. Only the server limits the time. If a timer abandoned the work, the library would release the
 * connection, and the work's next statement would run on it outside the transaction.
 */
class Runs<Tx> {
  readonly #adapter: TransactionAdapter<Tx>;
  readonly #statements: Transactions<Tx>;

  constructor(adapter: TransactionAdapter<Tx>, statements: Transactions<Tx>) {
    this.#adapter = adapter;
    this.#statements = statements;
  }

  async attempt<T>(
    leases: readonly FencedLease[],
    work: TransactionWork<Tx, T>,
    reached: Reached,
  ): Promise<Attempt<T>> {
    const progress: Progress<T> = {};
    try {
      await this.#transaction(leases, work, reached, progress);
      // The first transaction has only committed the raise. The snapshot of the second is taken after it.
      if (progress.entry?.current === false) await this.#transaction(leases, work, reached, progress);
    } catch (error) {
      const rejection = progress.entry && rejectionOf(progress.entry.results);
      if (rejection !== undefined) return rejection;
      const codes = codesOf(error);
      // The wait for a single fence used the whole limit, so it is not retried.
      if (progress.entry === undefined && codes.has(LOCK_TIMEOUT))
        return { status: 'again', cause: error, last: leases.length === 1 };
      if (!RETRYABLE.some((code) => codes.has(code))) throw error;
      // After the work, the error comes either from the commit or from a hook that ran after it.
      const status = progress.entry && progress.done ? await this.#statements.statusOf(progress.entry.xid) : 'aborted';
      if (status === 'aborted') return { status: 'again', cause: error, last: false };
      if (status !== 'committed') throw error;
      warnAfterCommit(error);
    }
    if (progress.done === undefined) {
      throw new TypeError(
        `the adapter's transaction must begin a new transaction, await the work and pass its error on: see ${RECIPES}`,
      );
    }
    return { status: 'applied', value: progress.done.value, earlierIncarnation: progress.earlierIncarnation };
  }

  async #transaction<T>(
    leases: readonly FencedLease[],
    work: TransactionWork<Tx, T>,
    reached: Reached,
    progress: Progress<T>,
  ): Promise<void> {
    await this.#adapter.transaction(async (tx) => {
      // Some libraries call the work again after a conflict.
      delete progress.entry;
      delete progress.done;
      const entry = await this.#statements.enter(tx, leases);
      progress.entry = entry;
      const rejection = rejectionOf(entry.results);
      if (rejection !== undefined) throw new FenceError(rejection);
      progress.earlierIncarnation ??= earlierIncarnationOf(entry.results);
      checkFound(leases, entry.results, reached);
      await this.#statements.verify(tx, entry.xid);
      if (!entry.current) return;
      const value = finished(work, await work(tx));
      checkExecuted(value);
      // The commit of a failed transaction silently rolls back, and libraries report that as success.
      await this.#statements.checkInside(
        tx,
        entry,
        'the guarded work ended its transaction: any later writes were not fenced',
      );
      progress.done = { value };
    });
  }
}
