/** The MySQL and MariaDB guard for the transactions of another library, such as an ORM. */
import {
  checkExecuted,
  RECIPES,
  type TransactionAdapter,
  type TransactionFence,
  type TransactionTenure,
  type TransactionWork,
  warnAfterCommit,
} from '../core/adapter.js';
import { copyLease, leasesOf } from '../core/fence.js';
import { fencedSql } from '../core/fenced-sql.js';
import { finished } from '../core/finished.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { type Attempt, withRetries } from '../core/retry.js';
import { FenceError } from '../core/sql-errors.js';
import { checkOptions, DEFAULT_LIMIT_MS } from '../core/sql.js';
import { AFTER_OPEN, withHandle } from '../core/open.js';
import { checkAdapter } from '../core/orm.js';
import type { Applied, FencedLease, LeaseInput, Outcome, Rejected, Stale } from '../core/types.js';
import {
  checkFound,
  commitError,
  ENDED_EARLY,
  type EnterResult,
  hasCode,
  joinThrough,
  leasesLiteral,
  MIN_LIMIT_MS,
  rejectionOutcome,
  RETRYABLE,
} from './enter.js';
import { adapterDriver } from './fenced.js';
import { warnIfNested } from './open-transaction.js';
import { decodeHex, DOES_NOT_EXIST, TIMEOUTS } from './transaction.js';

/** Options for {@link mysqlTransactions} and {@link mysqlOrm}. */
export interface MysqlTransactionsOptions extends ObserverOptions {
  /**
   * How long a paused holder may block the next one in `run`, in milliseconds: an integer from 2 000 to 3 600 000.
   * Default: the lease's TTL in `fenced`, and otherwise 3 000.
   * The work of `fenced` gets all of it. The shares below apply to the other calls.
   *
   * A third of it, rounded down to whole seconds but at least one, limits each idle period of the transaction. Half of
   * the remainder limits each statement; on MySQL, only each `select` and each wait for a lock. The server cannot limit
   * a whole transaction, so one that stays busy can run longer.
   */
  readonly limitMs?: number;
}

/**
 * Creates a guard from an adapter, for a library that {@link mysqlOrm} does not know, or to choose an isolation level. It
 * uses the same fences as {@link mysqlFence}. `docs/guards/orms.md` has an example. Throws a TypeError if the adapter or
 * an option is invalid.
 *
 * `run` commits as soon as the work resolves, so the adapter must begin a top-level transaction, never a nested one.
 * `advance` sets no time limits, because these servers have no settings that end with the transaction.
 */
export function mysqlTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: MysqlTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('MySQL', adapter);
  const { limitMs = DEFAULT_LIMIT_MS } = options;
  checkOptions(limitMs, 'repeatable read', MIN_LIMIT_MS);
  const observe = observerOf(options);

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
    fenced: fencedSql(adapterDriver(adapter), options),
    run: (lease, work) => run(lease, work, false),
    async open(given) {
      const lease = copyLease(given);
      const runAfterOpen: TransactionTenure<Tx>['run'] = (work) => run(lease, work, true);
      return withHandle(await run(lease, () => undefined, false), lease, runAfterOpen);
    },
    async advance(tx, given) {
      const leases = leasesOf(given);
      const outcome = observe(leases, await join(adapter, tx, { leases, limitMs: null, raised: false }));
      if (outcome.status !== 'applied') throw new FenceError(outcome);
    },
  };
}

/** The arguments of `fencing_join`. */
interface Request {
  readonly leases: readonly FencedLease[];
  /** Null leaves the session's settings and the end of the transaction to the library. */
  readonly limitMs: number | null;
  /** Whether `open` has raised the fence. A shared lock then suffices, so transactions run concurrently. */
  readonly raised: boolean;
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

/** Checks, raises and locks the fences in the transaction of `tx`. */
async function join<Tx>(
  adapter: TransactionAdapter<Tx>,
  tx: Tx,
  { leases, limitMs, raised }: Request,
): Promise<Applied<undefined> | Stale | Rejected> {
  const call = `call fencing_join(${limitMs}, ${raised}, ${leasesLiteral(leases)})`;
  const result = (await joinThrough(adapter, tx, call)) as EnterResult;
  if (result.status !== 'applied') return rejectionOutcome(result, leases);
  if (raised) checkFound(result, leases, AFTER_OPEN.reached);
  return { status: 'applied', value: undefined, earlierIncarnation: decodeHex(result.earlier) ?? undefined };
}
