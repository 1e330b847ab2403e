/**
 * Guards for PostgreSQL 14 and later.
 *
 * - {@link postgresFence} keeps one fence per domain in a separate table, and guards any transaction. It needs the
 *   `fencing` schema, which this package's `fencing.sql` creates.
 * - {@link postgresRows} keeps the fence in the guarded row. It is cheaper, but guards only single-row updates.
 *
 * These guards do not protect:
 *
 * - writes that bypass the guard, unless the table is protected with `fencing.protect`;
 * - reads outside a guarded transaction, and effects outside the database;
 * - two processes that share one token from each other;
 * - a fence that moves back after a database restore, or after failover to an asynchronous standby. Every current
 *   holder must then call `open` again.
 *
 * @packageDocumentation
 */
import { serializable } from '../../base/json.js';
import { checkLease, type Fence, issuerOf, leasesOf, namedIssuer } from '../core/fence.js';
import { type Attempt, withRetries } from '../core/retry.js';
import {
  checkOptions,
  DEFAULT_LIMIT_MS,
  NoRowMatchedError,
  runWork,
  storedFence,
  WorkTimeoutError,
} from '../core/sql.js';
import { openTenure } from '../core/tenure.js';
import type { FencedLease, Outcome, Rejected, Stale } from '../core/types.js';
import {
  codeOf,
  withSetupAdvice,
  literal,
  isRetryable,
  type PostgresPool,
  type PostgresResult,
  type PostgresWork,
  MultiStatementError,
  TransactionHandle,
} from './transaction.js';

export type { Fence } from '../core/fence.js';
export type {
  FencedTransaction,
  PostgresConnection,
  PostgresPool,
  PostgresResult,
  PostgresWork,
} from './transaction.js';
export { postgresRows } from './rows.js';
export type { PostgresRows, Row, RowChange, RowTable, RowTenure } from './rows.js';
export type { Applied, FencedLease, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Options for {@link postgresFence}. */
export interface PostgresFenceOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 100 to 3 600 000. Default: 3 000, the minimum lease TTL. Do not set it above your lease's TTL.
   *
   * The server aborts a transaction that takes longer, even if this process is paused. PostgreSQL before 17 cannot
   * limit a whole transaction. There the work, each statement and each idle period are limited to a third of this
   * value.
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
  readonly isolation?: 'read committed' | 'repeatable read' | 'serializable';
}

/** A lease whose fence has been raised. No holder of a lower token can change the data that this tenure reads. */
export interface PostgresTenure {
  /** The domain whose fence was raised. */
  readonly domain: string;
  /** The lease's token. The fence is at least this high. */
  readonly token: bigint;
  /** Calls {@link PostgresFence.run} with the lease that opened this tenure. */
  run<T>(work: PostgresWork<T>): Promise<Outcome<T>>;
}

/** A guard for one PostgreSQL database, with one fence per domain. Create it with {@link postgresFence}. */
export interface PostgresFence {
  /**
   * Starts a tenure by raising the fence to the lease's token. Call it before reading any data. Otherwise the previous
   * holder can still write between your first read and your first write.
   */
  open(lease: FencedLease): Promise<Outcome<PostgresTenure>>;
  /**
   * Checks and raises the fence, runs `work` and commits, all in one transaction. If the lease is stale or rejected,
   * `work` is not called. With several leases, one per domain, either all fences are raised or none.
   *
   * A serialization failure or a deadlock restarts the transaction, including `work`. The outcome is `retry` after five
   * attempts, or if earlier holders lock the fence for longer than `limitMs`.
   *
   * If `work` throws or exceeds its time limit, or the database reports another error, `run` rolls back and throws.
   * It throws a TypeError for an invalid lease. If the connection is lost during the commit, `run` throws although the
   * transaction may have committed: check the data before retrying.
   */
  run<T>(lease: FencedLease | readonly FencedLease[], work: PostgresWork<T>): Promise<Outcome<T>>;
  /** Returns the domain's fence, or undefined if it has none. SQL clients may have omitted issuer and incarnation. */
  fence(domain: string): Promise<Partial<Fence> | undefined>;
  /**
   * Moves a domain to another cluster: its fence then accepts tokens only from `cluster`. The fence keeps its token, so
   * the new cluster must issue higher ones; bootstrap it with `--floor`. Returns false if the domain has no fence.
   *
   * This is an operator action and needs the privilege to call `fencing.allow_issuer`. `note` must not be empty; it is
   * recorded in `fencing.history` as the reason.
   */
  allowIssuer(domain: string, cluster: string, note: string): Promise<boolean>;
  /**
   * Sets the fence to this lease, even if that lowers it. Use it only after the fence has accepted a token that the
   * cluster never granted. Pass the most recently granted lease: an older one would let stale holders write.
   *
   * This is an operator action and needs the privilege to call `fencing.reset`. `note` must not be empty; it is
   * recorded in `fencing.history` as the reason.
   */
  reset(lease: FencedLease, note: string): Promise<void>;
}

const MIN_LIMIT_MS = 100;
/** The SQLSTATE `lock_not_available`, raised when `lock_timeout` expires. */
const LOCK_TIMEOUT = '55P03';

/**
 * Creates a guard for the pool's database, with one fence per domain. `pool` is a `pg` pool or a compatible one. Apply
 * `fencing.sql` to the database first. Throws a TypeError if an option is invalid.
 */
export function postgresFence(pool: PostgresPool, options: PostgresFenceOptions = {}): PostgresFence {
  const { limitMs = DEFAULT_LIMIT_MS, isolation = 'read committed' } = options;
  checkOptions(limitMs, isolation, MIN_LIMIT_MS);

  const run = async <T>(given: FencedLease | readonly FencedLease[], work: PostgresWork<T>): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    const begin = beginQueries(leases, limitMs, isolation);
    return withRetries(() => runAttempt(pool, begin, work, limitMs, leases.length === 1));
  };

  return {
    run,
    open: (lease) => openTenure<PostgresTenure['run']>(lease, (opened) => (work) => run(opened, work)),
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
    async reset(lease, note) {
      checkLease(lease);
      const { domain, token, incarnation } = lease;
      const values = [domain, token.toString(), note, issuerOf(lease), incarnation];
      await withSetupAdvice(pool.query('select fencing.reset($1, $2, $3, $4, $5)', values));
    },
  };
}

/**
 * Builds the queries that begin the transaction. Each locks the fences and sets the time limits in one message, so a
 * client that pauses cannot hold a fence without a limit. It waits for the fence up to `limitMs`, the time that an
 * earlier holder may need.
 */
function beginQueries(leases: readonly FencedLease[], limitMs: number, isolation: string): readonly string[] {
  const entries = leases.map((lease, at) => {
    const { domain, token, incarnation } = lease;
    const args = [limitMs, literal(domain), token, literal(issuerOf(lease)), literal(incarnation)].join(', ');
    return `fencing.enter(${args})::text as e${at}`;
  });
  const enter = `select ${entries.join(', ')}`;
  const raise = `begin isolation level read committed; ${enter}`;
  // At stricter levels the snapshot is taken before the wait for the fence, and would miss commits of earlier holders
  // during that wait. So the raise is committed first. No earlier holder can commit after it.
  return isolation === 'read committed' ? [raise] : [raise, `commit; begin isolation level ${isolation}; ${enter}`];
}

/** The JSON that `fencing.enter` returns. */
interface EnterResult {
  readonly status: 'applied' | 'stale' | Rejected['reason'];
  readonly fence: string;
  readonly earlier: string | null;
  readonly message: string;
  readonly work_ms: number;
}

async function runAttempt<T>(
  pool: PostgresPool,
  begin: readonly string[],
  work: PostgresWork<T>,
  limitMs: number,
  singleDomain: boolean,
): Promise<Attempt<T>> {
  const connection = await pool.connect();
  const handle = new TransactionHandle(connection);
  const lost = (error: Error): void => {
    handle.failure ??= error;
  };
  connection.on('error', lost);
  // Unless the connection is known to be clean, it is destroyed. That rolls back whatever it is doing.
  let reusable = false;
  let begun = false;
  try {
    const entered: EnterResult[] = [];
    let earlier: string | undefined;
    for (const statements of begin) {
      // The driver returns an array of results for a multi-statement query.
      const results = (await withSetupAdvice(connection.query(statements))) as unknown as readonly PostgresResult[];
      const each = Object.values(results.at(-1)?.rows[0] ?? {}).map((json) => JSON.parse(String(json)) as EnterResult);
      const rejected = each.find(({ status }) => status !== 'applied');
      if (rejected !== undefined) {
        await connection.query('rollback');
        reusable = true;
        return rejectionOutcome(rejected);
      }
      earlier ??= each.find((one) => one.earlier !== null)?.earlier ?? undefined;
      entered.splice(0, Infinity, ...each);
    }
    begun = true;
    const workMs = Math.min(...entered.map(({ work_ms: ms }) => ms));
    const value = await runWork(() => work(handle.tx), workMs, limitMs);
    handle.close();
    if (handle.failure instanceof NoRowMatchedError || handle.failure instanceof MultiStatementError)
      throw handle.failure;
    const { command } = await connection.query('commit');
    reusable = true;
    if (command === 'ROLLBACK') {
      const message = 'a statement in the guarded work failed, but the work continued: nothing was written';
      throw new Error(message, { cause: handle.failure });
    }
    return { status: 'applied', value, earlierIncarnation: earlier };
  } catch (error) {
    // After a timeout a statement may still be running, and a rollback would queue behind it.
    if (!reusable && !(error instanceof WorkTimeoutError)) {
      reusable = await connection.query('rollback').then(
        () => true,
        () => false,
      );
    }
    if (error instanceof NoRowMatchedError) return { status: 'missing' };
    const cause = [error, handle.failure].find(isRetryable);
    if (cause !== undefined) return { status: 'again', cause, last: false };
    // The wait for a single fence used the whole limit, so it is not retried. With several fences the waits are
    // shorter, because the limit of those already locked is running.
    if (!begun && codeOf(error) === LOCK_TIMEOUT) return { status: 'again', cause: error, last: singleDomain };
    throw error;
  } finally {
    handle.close();
    connection.removeListener('error', lost);
    connection.release(!reusable);
  }
}

function rejectionOutcome({ status, fence, message }: EnterResult): Stale | Rejected {
  if (status === 'stale') return serializable({ status, fence: BigInt(fence) });
  if (status === 'applied') throw new Error('internal error: an applied lease was treated as rejected');
  return { status: 'rejected', reason: status, message };
}
