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
import { advanceSql } from '../core/advance.js';
import { checkLease, type Fence, issuerOf, namedIssuer } from '../core/fence.js';
import { FencedCalls } from '../core/fenced.js';
import { fencedSql } from '../core/fenced-sql.js';
import type { ObserverOptions } from '../core/observer.js';
import { checkOptions, type Isolation, storedFence } from '../core/sql.js';
import { checkStatements, sendEach, type SqlStatement } from '../core/statements.js';
import type { LeaseInput } from '../core/types.js';
import { joinerOf, MIN_LIMIT_MS } from './enter.js';
import { poolDriver } from './fenced.js';
import { checkPool } from './pool.js';
import {
  FLAT_ROWS,
  literal,
  type MysqlConnection,
  type MysqlPool,
  type MysqlResult,
  type MysqlWork,
  rowsOf,
  decodeHex,
} from './transaction.js';

export type { TransactionAdapter, TransactionFence, TransactionWork } from '../core/adapter.js';
export type { Fence } from '../core/fence.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale, SetupError } from '../core/sql-errors.js';
export type { Orm, OrmTransaction } from '../core/orm.js';
export type { Isolation } from '../core/sql.js';
export type { SqlStatement } from '../core/statements.js';
export { mysqlOrm, mysqlTransactions } from './adapter.js';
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
   * 2 000 to 3 600 000. Default: the lease's TTL, or 3 000 for a lease without one.
   *
   * The guard rolls back work that takes longer. If this process is paused, the server closes its idle connection.
   */
  readonly limitMs?: number;
  /**
   * The isolation level of guarded transactions. Default: `repeatable read`, as in the server. Every level is safe: the
   * fence is locked before the work reads, so the work sees all commits of earlier holders.
   */
  readonly isolation?: Isolation;
}

/** A guard for one MySQL or MariaDB database, with one fence per domain. Create it with {@link mysqlFence}. */
export interface MysqlFence {
  /**
   * Runs `work` in a fenced transaction, commits, and returns the work's value. The work sees every commit of earlier
   * holders. Under a shared lease it may only read. It never runs twice, so a deadlock in it is thrown.
   *
   * It rolls back and throws the work's own error, or a {@link GuardError}, whose `code` gives the reason. A driver's
   * error during the commit leaves the result unknown.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: MysqlWork<T>): Promise<T>;
  /**
   * Commits the statements in one transaction, and returns their results. A row count of 0 does not roll back. It has the
   * guarantees and the errors of {@link MysqlFence.fenced}, and throws a TypeError for an invalid statement.
   */
  write(lease: LeaseInput | readonly LeaseInput[], statements: readonly SqlStatement[]): Promise<MysqlResult[]>;
  /**
   * Fences a transaction that your code or framework has begun on `connection`. Call it first in that transaction, and
   * not in a savepoint. It retries nothing.
   *
   * It throws a {@link GuardError} if the lease is rejected, or if the transaction cannot be as safe as one of `fenced`.
   * Nothing of the transaction can then commit. It throws a TypeError if the connection is not in a transaction.
   */
  advance(connection: Pick<MysqlConnection, 'query'>, lease: LeaseInput | readonly LeaseInput[]): Promise<void>;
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
  checkOptions(options, MIN_LIMIT_MS);
  checkPool('mysqlFence', pool, ['getConnection', 'query']);
  const calls = new FencedCalls();
  const fenced = fencedSql(poolDriver(pool, options.isolation ?? 'repeatable read'), options, calls);
  const joiner = joinerOf<Pick<MysqlConnection, 'query'>>({
    execute: (connection, sql) => connection.query({ sql, ...FLAT_ROWS }),
  });

  return {
    fenced,
    advance: advanceSql(joiner, options, calls),
    async write(lease, given) {
      const statements = checkStatements(given);
      return fenced(lease, (tx) => sendEach(statements, (text, values) => tx.query(text, values)));
    },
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
