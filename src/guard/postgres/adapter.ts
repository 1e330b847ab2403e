/** The PostgreSQL guard for the transactions of another library, such as an ORM. */
import { codesOf } from '../../base/error-codes.js';
import {
  checkExecuted,
  RECIPES,
  REPORT_PREFIX,
  reportIn,
  type TransactionAdapter,
  type TransactionFence,
  type TransactionTenure,
  type TransactionWork,
  warnAfterCommit,
} from '../core/adapter.js';
import { leasesOf } from '../core/fence.js';
import { fencedSql } from '../core/fenced-sql.js';
import { finished } from '../core/finished.js';
import type { Reached } from '../core/moved-back.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { type Attempt, withRetries } from '../core/retry.js';
import { FenceError } from '../core/sql-errors.js';
import { checkOptions, DEFAULT_LIMIT_MS } from '../core/sql.js';
import { openHandle, RUN } from '../core/open.js';
import { checkAdapter } from '../core/orm.js';
import type { Applied, FencedLease, LeaseInput, Outcome, Rejected, Stale } from '../core/types.js';
import { isPgClient, surviveLostConnections } from './borrow.js';
import {
  checkFound,
  earlierIncarnationOf,
  enterCall,
  type EnterResult,
  leaseArguments,
  LOCK_TIMEOUT,
  MIN_LIMIT_MS,
  rejectionOf,
} from './enter.js';
import { adapterDriver, RETRYABLE, type Statements } from './fenced.js';
import { IN_FAILED_TRANSACTION, literal, withSetupAdvice, workContinuedError } from './transaction.js';

/** Options for {@link postgresTransactions} and {@link postgresOrm}. */
export interface PostgresTransactionsOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 100 to 3 600 000. Default: the lease's TTL in `fenced`, and otherwise 3 000.
   * The work of `fenced` gets all of it. The shares below apply to the other calls.
   *
   * The server ends a transaction that takes longer, even if this process is paused. PostgreSQL before 17 cannot limit
   * a whole transaction. There each statement and each idle period are limited to a third of this value.
   */
  readonly limitMs?: number;
  /**
   * Accepts postgres.js 3, which the guard otherwise rejects with a TypeError. Default: false.
   *
   * After the server has ended a transaction, that driver can send the transaction's next statement over a new
   * connection. Protect every table that the work writes. The statement then fails, unless it joins another fenced
   * transaction of the same pool and domain.
   */
  readonly allowPostgresJs3?: boolean;
  /**
   * The `pg.Pool` or `pg.Client` under Kysely or under an adapter. The guard listens for its errors, which would
   * otherwise end the process when the server closes a connection. Kysely's main object requires this option, because
   * Kysely neither listens nor exposes its pool. The main objects of the other libraries do not need it.
   */
  readonly pool?: unknown;
}

/** The result of the guard's first statement in a transaction. */
interface Entry {
  /** Whether the transaction's reads see every commit of earlier holders. */
  readonly current: boolean;
  /** One result for each lease. */
  readonly results: readonly EnterResult[];
  /** The transaction id. */
  readonly xid: string;
}

/**
 * Creates a guard from an adapter, for a library that {@link postgresOrm} does not know, or to choose an isolation level.
 * It uses the same fences as {@link postgresFence}. `docs/guards/orms.md` has an example. If the library uses `pg`, also
 * pass the option `pool`. Throws a TypeError if the adapter or an option is invalid.
 *
 * At `repeatable read` and `serializable`, the fence must be raised before the transaction takes its snapshot. `run`
 * does that in a separate transaction. `advance` cannot, and throws unless `open` was called with the lease.
 */
export function postgresTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: PostgresTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('PostgreSQL', adapter);
  const { limitMs = DEFAULT_LIMIT_MS, allowPostgresJs3 = false } = options;
  checkOptions(limitMs, 'read committed', MIN_LIMIT_MS);
  if (typeof allowPostgresJs3 !== 'boolean') throw new TypeError('allowPostgresJs3 must be true or false');
  const observe = observerOf(options);
  if (isPgClient(options.pool)) surviveLostConnections(options.pool);
  const transactions = new Transactions(adapter, limitMs, allowPostgresJs3);

  const run = async <T>(
    given: LeaseInput | readonly LeaseInput[],
    work: TransactionWork<Tx, T>,
    { reached } = RUN,
  ): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    return observe(leases, await withRetries(() => transactions.attempt(leases, work, reached)));
  };

  return {
    fenced: fencedSql(adapterDriver(adapter, transactions), options),
    run: (lease, work) => run(lease, work),
    open: (lease) =>
      openHandle<TransactionTenure<Tx>['run']>(lease, (opened, rules) => (work) => run(opened, work, rules)),
    async advance(tx, given) {
      const leases = leasesOf(given);
      const outcome = observe(leases, await transactions.advance(tx, leases));
      if (outcome.status !== 'applied') throw new FenceError(outcome);
    },
  };
}

/** The progress of one attempt. The library may wrap or replace an error, so the attempt keeps its own record. */
interface Progress<T> {
  entry?: Entry;
  earlierIncarnation?: string | undefined;
  done?: { readonly value: T };
}

/**
 * Runs the guard's statements through an adapter. Only the server limits the time. If a timer abandoned the work, the
 * library would release the connection, and the work's next statement would run on it outside the transaction.
 */
class Transactions<Tx> implements Statements<Tx> {
  readonly #adapter: TransactionAdapter<Tx>;
  readonly #limitMs: number;
  readonly #allowPostgresJs3: boolean;
  /** Whether the adapter has been seen to keep two statements in one transaction. */
  #verified = false;

  constructor(adapter: TransactionAdapter<Tx>, limitMs: number, allowPostgresJs3: boolean) {
    this.#adapter = adapter;
    this.#limitMs = limitMs;
    this.#allowPostgresJs3 = allowPostgresJs3;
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
      const status = progress.entry && progress.done ? await this.statusOf(progress.entry.xid) : 'aborted';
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

  /** Fences the caller's transaction. If a lease is not accepted, the server also aborts that transaction. */
  async advance(tx: Tx, leases: readonly FencedLease[]): Promise<Applied<undefined> | Stale | Rejected> {
    const entry = await this.#enter(tx, leases);
    const rejection = rejectionOf(entry.results);
    if (rejection !== undefined) {
      // A caller that catches the error must not be able to write. This statement fails, which aborts the transaction.
      const calls = leases.map((lease) => `fencing.advance(${leaseArguments(lease)})`);
      await this.select(tx, jsonArray(calls)).catch(() => undefined);
      return rejection;
    }
    await this.#checkInside(tx, entry, `advance needs the handle of an open transaction: see ${RECIPES}`);
    if (!entry.current) {
      throw new Error(
        "this transaction's snapshot may miss the last writes of the previous holder. At repeatable read and " +
          'serializable, call open with the lease before the transaction begins',
      );
    }
    return { status: 'applied', value: undefined, earlierIncarnation: earlierIncarnationOf(entry.results) };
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
      const entry = await this.#enter(tx, leases);
      progress.entry = entry;
      const rejection = rejectionOf(entry.results);
      if (rejection !== undefined) throw new FenceError(rejection);
      progress.earlierIncarnation ??= earlierIncarnationOf(entry.results);
      checkFound(leases, entry.results, reached);
      await this.verify(tx, entry.xid);
      if (!entry.current) return;
      const value = finished(work, await work(tx));
      checkExecuted(value);
      // The commit of a failed transaction silently rolls back, and libraries report that as success.
      await this.#checkInside(tx, entry, 'the guarded work ended its transaction: any later writes were not fenced');
      progress.done = { value };
    });
  }

  async #enter(tx: Tx, leases: readonly FencedLease[]): Promise<Entry> {
    // At the stricter levels the snapshot is taken before the wait for the fence. It has all commits of earlier holders
    // only if it already contains the raise.
    const raised = leases.map(({ domain, token }) => `fencing.highest(${literal(domain)}) = ${token}`).join(' and ');
    const current = `current_setting('transaction_isolation') = 'read committed' or coalesce(${raised}, false)`;
    const results = jsonArray(leases.map((lease) => enterCall(lease, this.#limitMs)));
    const entry = `json_build_object('current', ${current}, 'results', ${results}, 'xid', pg_current_xact_id()::text)`;
    return (await withSetupAdvice(this.select(tx, entry))) as Entry;
  }

  async verify(tx: Tx, xid: string): Promise<void> {
    if (this.#verified) return;
    await this.#checkInside(tx, { xid }, `the adapter's execute must run in the transaction: see ${RECIPES}`);
    this.#verified = true;
  }

  async statusOf(xid: string): Promise<unknown> {
    let status: unknown;
    try {
      await this.#adapter.transaction(async (tx) => {
        status = await this.select(tx, `to_json(pg_xact_status(${literal(xid)}::xid8))`);
      });
    } catch {
      // The same hook may fail again, after the status has been read.
    }
    return status;
  }

  /** Throws unless `tx` is still in the transaction of `entry`, and that transaction can commit. */
  async #checkInside(tx: Tx, { xid }: Pick<Entry, 'xid'>, problem: string): Promise<void> {
    const found = await this.select(tx, 'to_json(pg_current_xact_id()::text)').catch((error: unknown) => {
      throw codesOf(error).has(IN_FAILED_TRANSACTION) ? workContinuedError(error) : error;
    });
    if (found !== xid) throw new TypeError(problem);
  }

  async select(tx: Tx, json: string): Promise<unknown> {
    const result = await this.#adapter.execute(tx, `select '${REPORT_PREFIX}' || ${json}::text as report`);
    if (!this.#allowPostgresJs3) checkDriver(result);
    return reportIn(result);
  }
}

/**
 * Rejects postgres.js before version 4. After the server has ended a transaction, that driver sends the transaction's
 * next statement over a new connection. It commits there unfenced, or joins another transaction and passes its triggers.
 *
 * The driver does not tell its version. Its result does, even under Drizzle: version 4 made these properties accessors
 * of the class.
 */
function checkDriver(result: unknown): void {
  if (Array.isArray(result) && ['state', 'statement', 'columns'].every((name) => Object.hasOwn(result, name)))
    throw new TypeError(
      'postgres.js 3 can send a statement outside its transaction, past the fence. ' +
        `Protect the tables and set allowPostgresJs3 (see ${RECIPES}), or run npm install postgres@4`,
    );
}

/** Returns the SQL for a JSON array. `json_build_array` would not do, because a function takes at most 100 arguments. */
function jsonArray(expressions: readonly string[]): string {
  return `to_json(array[${expressions.join(', ')}])`;
}
