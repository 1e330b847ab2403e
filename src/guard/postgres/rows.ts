/** The PostgreSQL guard that stores the fence in the guarded row. */
import { shortIssuer } from '../../base/issuer.js';
import { serializable } from '../../base/json.js';
import { MAX_JUMP, checkLease, copyLease, issuerOf } from '../core/fence.js';
import { requireApplied } from '../core/fenced.js';
import { checkOutsideWork } from '../core/nesting.js';
import { observerOf } from '../core/observer.js';
import { retryOnError } from '../core/retry.js';
import { admitToRow, type RowTable } from '../core/row-fence.js';
import type { Applied, FencedLease, LeaseInput, Outcome } from '../core/types.js';
import { checkPool, isRetryable, type PostgresPool } from './transaction.js';

/** A row as the driver returns it, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

export type { RowTable } from '../core/row-fence.js';

/** An update of one row, as SQL fragments. The fragments are not escaped: pass user input only in `values`. */
export interface RowChange {
  /** The assignments of the `set` clause, such as `balance = balance - $1`. */
  readonly set: string;
  /** An extra condition, such as `balance >= $1`. If it is false, the call throws with the code `NO_MATCH`. */
  readonly where?: string;
  /** The columns to return from the updated row, such as `balance` or `*`. Default: none. */
  readonly returning?: string;
  /** The values of `$1`, `$2` and so on. */
  readonly values?: readonly unknown[];
}

/** A lease that has raised the fence of one row. */
export interface RowTenure {
  /** The row at the time that the fence was raised. No holder of a lower token can change it any more. */
  readonly row: Row;
  /** The lease's token. The row's fence is at least this high. */
  readonly token: bigint;
  /** Calls {@link PostgresRows.change} with the lease and the key that opened this tenure. */
  change(change: RowChange): Promise<Applied<Row>>;
}

/** A guard for the rows of one table, each with its own fence. Create it with {@link postgresRows}. */
export interface PostgresRows {
  /**
   * Starts a tenure by raising the fence of the row with this primary key, and returns the row. Call it first, and base
   * decisions on the returned row. It throws like `change`.
   */
  open(lease: LeaseInput, key: unknown): Promise<Applied<RowTenure>>;
  /**
   * Updates the row with this primary key, and returns the columns in `returning`. One statement compares the token,
   * raises the fence and applies the change. That is safe at every isolation level, and a paused holder cannot leave a
   * transaction open.
   *
   * It throws a {@link GuardError} if the lease is stale or rejected, if the row does not exist or `where` is false, and
   * if contention outlasts five attempts. Nothing is then changed.
   *
   * Throws other database errors, a TypeError for an invalid lease, and an Error if `fence_token` is null or negative.
   */
  change(lease: LeaseInput, key: unknown, change: RowChange): Promise<Applied<Row>>;
}

/**
 * Creates a guard for single-row updates of a table. The table needs two extra columns, and no SQL file:
 * `fence_token bigint not null default 0` and `fence_issuer text`.
 *
 * - Always use the same domain for a given row.
 * - All writers must use this guard, because the database does not check the fence itself.
 * - Deleting a row deletes its fence, so a stale holder could insert the row again. Mark rows as deleted instead, or
 *   use {@link postgresFence}.
 * - The row stores no incarnation, so an equal token from another incarnation is accepted.
 */
export function postgresRows(pool: PostgresPool, options: RowTable): PostgresRows {
  checkPool('postgresRows', pool, ['query']);
  const { table, key: keyColumn } = options;
  const observe = observerOf(options);
  const name = table.split('.').map(identifier).join('.');
  const key = identifier(keyColumn);

  /** Finds out why an update matched no row. A separate read is safe: nothing was changed, and fences only rise. */
  const explainNoMatch = async <T>(lease: FencedLease, id: unknown): Promise<Outcome<T>> => {
    const sql = `select fence_token::text as token, fence_issuer as issuer from ${name} where ${key} = $1`;
    const [row] = (await pool.query(sql, [id])).rows as readonly { token: string | null; issuer: string | null }[];
    if (row === undefined) return { status: 'missing' };
    const verdict = admitToRow(`row ${String(id)} in ${table}`, row, lease);
    return verdict.status === 'admitted' ? { status: 'missing' } : verdict;
  };

  const change = async (
    given: LeaseInput,
    id: unknown,
    { set, where, returning, values = [] }: RowChange,
  ): Promise<Applied<Row>> => {
    const lease = checkLease(given);
    checkOutsideWork();
    const [t, i, s, k] = [1, 2, 3, 4].map((each) => `$${values.length + each}`);
    const sql =
      `update ${name} set ${set === '' ? '' : `${set}, `}fence_token = ${t}::bigint, fence_issuer = ${i}::text where ${key} = ${k} ` +
      `and fence_token between 0 and ${t}::bigint and (fence_token = 0 or ${t}::bigint - fence_token <= ${MAX_JUMP}) ` +
      `and (fence_issuer is null or fence_issuer in (${i}::text, ${s}::text))${where === undefined ? '' : ` and (${where})`}${returning === undefined ? '' : ` returning ${returning}`}`;
    const issuer = issuerOf(lease);
    const all = [...values, lease.token.toString(), issuer, shortIssuer(issuer), id];
    const outcome = await retryOnError(isRetryable, async (): Promise<Outcome<Row>> => {
      const { rows, rowCount } = await pool.query(sql, all);
      if (rowCount !== 0) return { status: 'applied', value: rows[0] ?? {}, earlierIncarnation: undefined };
      return explainNoMatch(lease, id);
    });
    return requireApplied(observe([lease], outcome));
  };

  return {
    change,
    async open(given, id) {
      const lease = copyLease(given);
      const { token } = lease;
      const raised = await change(lease, id, { set: '', returning: '*' });
      return {
        ...raised,
        value: serializable({ row: raised.value, token, change: (next) => change(lease, id, next) }),
      };
    },
  };
}

function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
