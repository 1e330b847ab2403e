/**
 * Guards for PostgreSQL 14 and later.
 *
 * - {@link postgresFence} keeps one fence per domain in a separate table, and guards any transaction. It needs the
 *   `fencing` schema, which `fencepost fence migrate` creates.
 * - {@link postgresOrm} does the same for the transactions of an ORM, and {@link postgresTransactions} for any other library.
 * - {@link postgresRows} keeps the fence in the guarded row. It is cheaper, but guards only single-row updates.
 *
 * These guards do not protect:
 *
 * - writes that bypass the guard, unless the table is protected with `fencing.protect`;
 * - reads outside a guarded transaction, and effects outside the database;
 * - two processes that share one token from each other;
 * - a fence that moves back after a database restore, or after failover to an asynchronous standby. Every current
 *   holder's `fenced` then throws, and needs a new lease.
 *
 * @packageDocumentation
 */
import { advanceSql } from '../core/advance.js';
import { checkLease, type Fence, issuerOf, namedIssuer } from '../core/fence.js';
import { FencedCalls, valueOf } from '../core/fenced.js';
import { fencedSql } from '../core/fenced-sql.js';
import { checkNotNested } from '../core/nesting.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { checkOptions, type Isolation, limitOf, storedFence } from '../core/sql.js';
import { checkStatements, sendEach } from '../core/statements.js';
import type { LeaseInput } from '../core/types.js';
import { poolDriver } from './fenced.js';
import { Statements } from './statements.js';
import {
  checkPool,
  MIN_LIMIT_MS,
  type PostgresConnection,
  type PostgresPool,
  type PostgresResult,
  type PostgresStatement,
  type PostgresWork,
  warnOfLostConnections,
  withSetupAdvice,
} from './transaction.js';
import { writeBatch } from './write.js';

export type { TransactionAdapter, TransactionFence, TransactionWork } from '../core/adapter.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale, SetupError } from '../core/sql-errors.js';
export type { Orm, OrmTransaction } from '../core/orm.js';
export type { Isolation } from '../core/sql.js';
export type { SqlStatement } from '../core/statements.js';
export { postgresOrm, postgresTransactions } from './adapter.js';
export type { PostgresTransactionsOptions } from './adapter.js';
export type { Fence } from '../core/fence.js';
export type {
  FencedTransaction,
  PostgresConnection,
  PostgresPool,
  PostgresResult,
  PostgresStatement,
  PostgresWork,
} from './transaction.js';
export { postgresRows } from './rows.js';
export type { PostgresRows, Row, RowChange, RowTable, RowTenure } from './rows.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Options for {@link postgresFence}. */
export interface PostgresFenceOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 100 to 3 600 000. Default: the lease's TTL, or 3 000 for `advance` and for a lease without a TTL.
   *
   * The guard rolls back work that takes longer. If this process is paused, the server ends the transaction.
   */
  readonly limitMs?: number;
  /**
   * The isolation level of guarded transactions. Default: `read committed`, which is enough for fencing because the
   * first statement locks the fence. Choose a stricter level only if your own statements need it; it causes more
   * retries.
   *
   * At a stricter level the guard raises the fence in a separate, earlier transaction. Otherwise the work's snapshot
   * could miss the last commits of the previous holder. That raise persists even if the work throws.
   */
  readonly isolation?: Isolation;
}

/** A guard for one PostgreSQL database, with one fence per domain. Create it with {@link postgresFence}. */
export interface PostgresFence {
  /**
   * Runs `work` in a fenced transaction, commits, and returns the work's value. The work sees every commit of earlier
   * holders. Under a shared lease it may only read. Contention restarts it, up to four times.
   *
   * It rolls back and throws the work's own error, or a {@link GuardError}, whose `code` gives the reason. A driver's
   * error during the commit leaves the result unknown.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: PostgresWork<T>): Promise<T>;
  /**
   * Commits the statements in one transaction, and returns their results. A row count of 0 does not roll back. With `pg`
   * the call takes one round trip.
   *
   * It has the guarantees and the errors of {@link PostgresFence.fenced}, and throws a TypeError for an invalid
   * statement. A lost connection, or an error of the driver such as its `query_timeout`, leaves the result unknown.
   */
  write(lease: LeaseInput | readonly LeaseInput[], statements: readonly PostgresStatement[]): Promise<PostgresResult[]>;
  /**
   * Fences a transaction that your code or framework has begun on `connection`. Call it first in that transaction, and
   * not in a savepoint. It retries nothing.
   *
   * It throws a {@link GuardError} if the lease is rejected, or if the transaction cannot be as safe as one of `fenced`.
   * Nothing of the transaction can then commit. It throws a TypeError if the connection is not in a transaction.
   */
  advance(connection: Pick<PostgresConnection, 'query'>, lease: LeaseInput | readonly LeaseInput[]): Promise<void>;
  /** Returns the domain's fence, or undefined if it has none. SQL clients may have omitted issuer and incarnation. */
  fence(domain: string): Promise<Partial<Fence> | undefined>;
  /**
   * Moves a domain to another cluster: its fence then accepts tokens only from `cluster`. The fence keeps its token, so
   * the new cluster must issue higher ones; bootstrap it with `--floor`. Returns false if the domain has no fence.
   * `cluster` may also be a full issuer, such as `etcd:prod`.
   *
   * This is an operator action and needs the rights of the schema's owner. `note` must not be empty; it is
   * recorded in `fencing.history` as the reason.
   */
  allowIssuer(domain: string, cluster: string, note: string): Promise<boolean>;
  /**
   * Sets the fence to this lease, even if that lowers it. Use it only after the fence has accepted a token that the
   * cluster never granted. Pass the most recently granted lease: an older one would let stale holders write.
   *
   * This is an operator action and needs the rights of the schema's owner. `note` must not be empty; it is
   * recorded in `fencing.history` as the reason.
   */
  reset(lease: LeaseInput, note: string): Promise<void>;
}

/**
 * Creates a guard for the pool's database, with one fence per domain. `pool` is a `pg` pool or a compatible one. Set the
 * database up with `fencepost fence migrate` first. Throws a TypeError if the pool or an option is invalid.
 */
export function postgresFence(pool: PostgresPool, options: PostgresFenceOptions = {}): PostgresFence {
  checkPool('postgresFence', pool, ['connect', 'query']);
  checkOptions(options, MIN_LIMIT_MS);
  const { isolation = 'read committed' } = options;
  const observe = observerOf(options);
  warnOfLostConnections(pool);
  const calls = new FencedCalls();
  const fenced = fencedSql(poolDriver(pool, isolation), options, calls);
  const joiner = new Statements<Pick<PostgresConnection, 'query'>>({
    execute: (connection, sql) => connection.query(sql),
  });

  return {
    fenced,
    advance: advanceSql(joiner, options, calls),
    async write(lease, given) {
      const call = calls.begin(lease);
      const statements = checkStatements(given);
      checkNotNested(pool);
      const settings = { limitMs: limitOf(options, call), isolation };
      const applied = await writeBatch(pool, call, settings, statements);
      if (applied !== undefined) return valueOf(call, observe(call.leases, applied));
      return fenced(lease, (tx) => sendEach(statements, (text, values) => tx.query(text, values)));
    },
    async fence(domain) {
      const sql =
        'select s.token::text as token, s.issuer, s.incarnation from fencing.show($1) s where s.token is not null';
      const { rows } = await withSetupAdvice(pool.query(sql, [domain]));
      const [row] = rows as readonly { token: string; issuer: string | null; incarnation: string | null }[];
      return row === undefined ? undefined : storedFence(row.token, row.issuer, row.incarnation);
    },
    async allowIssuer(domain, cluster, note) {
      const sql = 'select fencing.allow_issuer($1, $2, $3) as done';
      const { rows } = await withSetupAdvice(pool.query(sql, [domain, namedIssuer(cluster), note]));
      return rows[0]?.['done'] === true;
    },
    async reset(given, note) {
      const lease = checkLease(given);
      const { domain, token, incarnation } = lease;
      const values = [domain, token.toString(), note, issuerOf(lease), incarnation];
      await withSetupAdvice(pool.query('select fencing.reset($1, $2, $3, $4, $5)', values));
      calls.forget(domain);
    },
  };
}
