/**
 * Guards for InnoDB tables in MySQL 8.0.29 and later and MariaDB 10.6 and later.
 *
 * - {@link mysqlFence} keeps one fence per domain in a separate table, and guards any transaction on a pool of
 *   `mysql2/promise`. It needs the procedures that `fencepost fence migrate` creates in the same database.
 * - {@link mysqlOrm} does the same for the transactions of an ORM, and {@link mysqlTransactions} for any other library.
 * - {@link mysqlRows} keeps the fence in the guarded row. It is cheaper, but guards only single-row updates.
 *
 * These guards do not protect:
 *
 * - writes that bypass the guard, unless the table is protected (see `protect.sql`);
 * - reads outside a guarded transaction, and effects outside the database;
 * - tables with a non-transactional engine;
 * - two processes that share one token from each other;
 * - a fence that moves back after a database restore, or after failover to an asynchronous or semi-synchronous
 *   replica. Every current holder's `fenced` then throws, and needs a new lease.
 *
 * @packageDocumentation
 */
import { checkLease, type Fence, issuerOf, namedIssuer } from '../core/fence.js';
import { FencedCalls } from '../core/fenced.js';
import { fencedSql } from '../core/fenced-sql.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { checkOptions, DEFAULT_LIMIT_MS, storedFence } from '../core/sql.js';
import type { LeaseInput, Outcome } from '../core/types.js';
import { MIN_LIMIT_MS } from './enter.js';
import { poolDriver } from './fenced.js';
import { legacyCalls } from './legacy/pool.js';
import { checkPool } from './pool.js';
import { literal, type MysqlPool, type MysqlWork, rowsOf, decodeHex } from './transaction.js';

export type { TransactionAdapter, TransactionFence, TransactionTenure, TransactionWork } from '../core/adapter.js';
export type { Fence } from '../core/fence.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { FenceError, isStale, SetupError } from '../core/sql-errors.js';
export type { Orm, OrmTransaction } from '../core/orm.js';
export { mysqlOrm } from './orm.js';
export { mysqlTransactions } from './adapter.js';
export type { MysqlTransactionsOptions } from './adapter.js';
export type {
  FencedTransaction,
  MysqlConnection,
  MysqlPool,
  MysqlResult,
  MysqlStatement,
  MysqlWork,
  Row,
} from './transaction.js';
export { mysqlRows } from './rows.js';
export type { MysqlRows, RowChange, RowTable, RowTenure } from './rows.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Options for {@link mysqlFence}. */
export interface MysqlFenceOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 2 000 to 3 600 000. Default: the lease's TTL in `fenced`, and otherwise 3 000.
   * The work of `fenced` gets all of it. The shares below apply to the other calls.
   *
   * A third of it, rounded down to whole seconds but at least one, is the idle timeout. The server closes a connection
   * that idles for that long in the transaction, even if this process is paused. Half of the remainder is the limit for
   * the work, and also for each statement. MySQL can limit only a `select` and each wait for a lock, so a slow write
   * can block the next holder for longer there.
   */
  readonly limitMs?: number;
  /**
   * The isolation level of guarded transactions. Default: `repeatable read`, as in the server. Every level is safe: the
   * fence is locked before the work reads, so the work sees all commits of earlier holders.
   */
  readonly isolation?: 'read committed' | 'repeatable read' | 'serializable';
}

/** A lease whose fence has been raised. No holder of a lower token can change the data that this tenure reads. */
export interface MysqlTenure {
  /** The domain whose fence was raised. */
  readonly domain: string;
  /** The lease's token. The fence is at least this high. */
  readonly token: bigint;
  /** Calls {@link MysqlFence.run} with the lease that opened this tenure. */
  run<T>(work: MysqlWork<T>): Promise<Outcome<T>>;
}

/** A guard for one MySQL or MariaDB database, with one fence per domain. Create it with {@link mysqlFence}. */
export interface MysqlFence {
  /**
   * Runs `work` in a fenced transaction, commits, and returns the work's value. The work sees every commit of earlier
   * holders. Under a shared lease it may only read. It never runs twice, so a deadlock in it is thrown.
   *
   * It rolls back and throws the work's own error, or:
   *
   * - a {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the database lost a raise;
   * - an error with the code `WORK_TIMEOUT` after `limitMs`, whose default here is the lease's TTL;
   * - a {@link NotAppliedError} after lasting contention or an unmet row condition;
   * - a {@link SetupError} if the database needs `fencepost fence migrate`.
   *
   * It also throws if the work ends the transaction, or if the commit fails. Writes may then have been committed.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: MysqlWork<T>): Promise<T>;
  /**
   * Starts a tenure by raising the fence to the lease's token. Call it before reading any data. Otherwise the previous
   * holder can still write between your first read and your first write.
   *
   * @deprecated Read inside `fenced`, which raises the fence itself.
   */
  open(lease: LeaseInput): Promise<Outcome<MysqlTenure>>;
  /**
   * Checks and raises the fence, runs `work` and commits, all in one transaction. If the lease is stale or rejected,
   * `work` is not called. With several leases, one per domain, either all fences are raised or none.
   *
   * A deadlock (1213), a lock wait timeout (1205) or a snapshot conflict (1020) restarts the transaction, including
   * `work`. The outcome is `retry` after five attempts, or if earlier holders lock the fence for longer than `limitMs`.
   *
   * If `work` throws or exceeds its time limit, or the database reports another error, `run` rolls back and throws.
   * It throws a TypeError for an invalid lease, and a {@link SetupError} if the database is not set up. In two cases
   * `run` throws although data may have been committed:
   *
   * - The connection is lost or `max_statement_time` expires during the commit. Check the data before retrying.
   * - `work` commits indirectly, for example in a procedure. The writes before that commit persist and were fenced.
   *   Any further writes that the procedure commits also persist, but were not fenced.
   *
   * @deprecated Use `fenced`, which throws unless the work was applied, and lets no shared lease write.
   * On MySQL and MariaDB, `fenced` throws after contention in the work, so repeat the call yourself.
   */
  run<T>(lease: LeaseInput | readonly LeaseInput[], work: MysqlWork<T>): Promise<Outcome<T>>;
  /** Returns the domain's fence, or undefined if it has none. SQL clients may have omitted issuer and incarnation. */
  fence(domain: string): Promise<Partial<Fence> | undefined>;
  /**
   * Moves a domain to another issuer: its fence then accepts tokens only from `cluster`, which is a cluster's name or a
   * full issuer such as `etcd:prod`. The fence keeps its token, so the new issuer must grant higher ones; bootstrap a
   * cluster with `--floor`. Returns false if the domain has no fence.
   *
   * This is an operator action and needs the privileges of the schema's owner. `note` must not be empty; it is
   * recorded in `fencing_history` as the reason.
   */
  allowIssuer(domain: string, cluster: string, note: string): Promise<boolean>;
  /**
   * Sets the fence to this lease, even if that lowers it. Use it only after the fence has accepted a token that the
   * cluster never granted. Pass the most recently granted lease: an older one would let stale holders write.
   *
   * This is an operator action and needs the privileges of the schema's owner. `note` must not be empty; it is
   * recorded in `fencing_history` as the reason.
   */
  reset(lease: LeaseInput, note: string): Promise<void>;
}

/**
 * Creates a guard for the pool's database, with one fence per domain. Run `fencepost fence migrate` on the database
 * first. Throws a TypeError if an option is invalid, or if `pool` is not a pool of `mysql2/promise`.
 */
export function mysqlFence(pool: MysqlPool, options: MysqlFenceOptions = {}): MysqlFence {
  const { limitMs = DEFAULT_LIMIT_MS, isolation = 'repeatable read' } = options;
  checkOptions(limitMs, isolation, MIN_LIMIT_MS);
  checkPool('mysqlFence', pool, ['getConnection', 'query']);
  const observe = observerOf(options);
  const calls = new FencedCalls();

  return {
    fenced: fencedSql(poolDriver(pool, isolation), options, calls),
    ...legacyCalls(pool, { limitMs, isolation }, observe),
    async fence(domain) {
      const [row] = await rowsOf(pool, `call fencing_show(${literal(domain)})`);
      if (row === undefined) return undefined;
      return storedFence(row['token'] as string, decodeHex(row['issuer']), decodeHex(row['incarnation']));
    },
    async allowIssuer(domain, cluster, note) {
      const values = [domain, namedIssuer(cluster), note].map(literal).join(', ');
      const [row] = await rowsOf(pool, `call fencing_allow_issuer(${values})`);
      return Number(row?.['done']) === 1;
    },
    async reset(given, note) {
      const lease = checkLease(given);
      const { domain, token, incarnation } = lease;
      const [domainSql, noteSql, issuerSql, incarnationSql] = [domain, note, issuerOf(lease), incarnation].map(literal);
      await rowsOf(pool, `call fencing_reset(${domainSql}, ${token}, ${noteSql}, ${issuerSql}, ${incarnationSql})`);
      calls.forget(domain);
    },
  };
}
