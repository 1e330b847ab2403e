/** The MySQL and MariaDB guard that stores the fence in the guarded row. */
import { shortIssuer } from '../../base/issuer.js';
import { serializable } from '../../base/json.js';
import { MAX_JUMP, checkLease, copyLease, issuerOf } from '../core/fence.js';
import { requireApplied } from '../core/fenced.js';
import { GuardError } from '../core/guard-error.js';
import { checkOutsideWork } from '../core/nesting.js';
import { observerOf } from '../core/observer.js';
import { retryOnError } from '../core/retry.js';
import { admitToRow, type RowTable } from '../core/row-fence.js';
import type { Applied, FencedLease, LeaseInput, Outcome } from '../core/types.js';
import { checkPool } from './pool.js';
import { literal, isRetryable, type MysqlPool, type Row, rowsOf, decodeHex } from './transaction.js';

export type { RowTable } from '../core/row-fence.js';

/** An update of one row, as SQL fragments. The fragments are not escaped: pass user input only in `values`. */
export interface RowChange {
  /** The assignments of the `set` clause, such as `balance = balance - ?`. */
  readonly set: string;
  /** An extra condition, such as `balance >= ?`. If it is false, the call throws with the code `NO_MATCH`. */
  readonly where?: string;
  /** One value for each `?`: first those in `set`, then those in `where`. */
  readonly values?: readonly unknown[];
}

/** A lease that has raised the fence of one row. */
export interface RowTenure {
  /** The row, read after the fence was raised. No holder of a lower token can change it any more. */
  readonly row: Row;
  /** The lease's token. The row's fence is at least this high. */
  readonly token: bigint;
  /** Calls {@link MysqlRows.change} with the lease and the key that opened this tenure. */
  change(change: RowChange): Promise<Applied<undefined>>;
}

/** A guard for the rows of one table, each with its own fence. Create it with {@link mysqlRows}. */
export interface MysqlRows {
  /**
   * Starts a tenure by raising the fence of the row with this primary key, and returns the row. Call it first, and base
   * decisions on the returned row. It throws like `change`.
   */
  open(lease: LeaseInput, key: unknown): Promise<Applied<RowTenure>>;
  /**
   * Updates the row with this primary key. One statement compares the token, raises the fence and applies the change.
   * That is safe at every isolation level, and a paused holder cannot leave a transaction open.
   *
   * It throws a {@link GuardError} if the lease is stale or rejected, if the row does not exist or `where` is false, and
   * if contention outlasts five attempts. Nothing is then changed.
   *
   * Throws other database errors, a TypeError for an invalid lease, and an Error if `fence_token` is null or negative.
   * If the connection is lost, the update may or may not have been applied: check the row before retrying.
   */
  change(lease: LeaseInput, key: unknown, change: RowChange): Promise<Applied<undefined>>;
}

/**
 * Creates a guard for single-row updates of an InnoDB table. The table needs three extra columns, and no SQL file:
 * `fence_token bigint not null default 0`, `fence_issuer varbinary(512)` and
 * `fence_writes bigint unsigned not null default 0`.
 *
 * - Always use the same domain for a given row.
 * - All writers must use this guard, because the database does not check the fence itself.
 * - Deleting a row deletes its fence, so a stale holder could insert the row again. Mark rows as deleted instead, or
 *   use {@link mysqlFence}.
 * - The row stores no incarnation, so an equal token from another incarnation is accepted.
 * - The pool must connect to the primary. A call on a connection with `autocommit` off throws.
 *
 * Throws a TypeError if an option is invalid, or if `pool` is not from `mysql2/promise`.
 */
export function mysqlRows(pool: MysqlPool, options: RowTable): MysqlRows {
  checkPool('mysqlRows', pool, ['query']);
  const { table, key: keyColumn } = options;
  const observe = observerOf(options);
  const name = table.split('.').map(identifier).join('.');
  const key = identifier(keyColumn);

  /** Reads the row and compares the lease with its fence. Returns undefined if the row does not exist. */
  const read = async (id: unknown, lease: FencedLease) => {
    const columns = `${name}.*, cast(fence_token as char) as fence_token, hex(fence_issuer) as fencing_issuer,
      @@session.autocommit as fencing_autocommit`;
    const [found] = await rowsOf(pool, `select ${columns} from ${name} where ${key} = ?`, [id]);
    if (found === undefined) return undefined;
    const { fencing_issuer: hex, fencing_autocommit: autocommit, ...row } = found;
    if (Number(autocommit) === 0)
      throw new GuardError(
        'UNSAFE_SETUP',
        'mysqlRows needs connections with autocommit on, or nothing would commit its update',
      );
    const stored = { token: row['fence_token'] as string | null, issuer: decodeHex(hex) };
    return { row, verdict: admitToRow(`row ${String(id)} in ${table}`, stored, lease) };
  };

  /** Finds out why an update matched no row. A separate read is safe: nothing was changed, and fences only rise. */
  const explainNoMatch = async <T>(lease: FencedLease, id: unknown): Promise<Outcome<T>> => {
    const verdict = (await read(id, lease))?.verdict;
    return verdict === undefined || verdict.status === 'admitted' ? { status: 'missing' } : verdict;
  };

  const update = async (
    held: FencedLease,
    id: unknown,
    { set, where, values = [] }: RowChange,
  ): Promise<Outcome<undefined>> => {
    checkLease(held);
    checkOutsideWork();
    const { token } = held;
    const issuer = literal(issuerOf(held));
    // `fence_writes` makes every update change the row. Otherwise a no-op update under an equal token would report
    // zero affected rows, unless the connection has the FOUND_ROWS flag.
    const sql =
      `update ${name} set ${set === '' ? '' : `${set}, `}fence_token = ${token}, fence_issuer = ${issuer}, ` +
      `fence_writes = fence_writes + 1 where ${where === undefined ? '' : `(${where}) and `}${key} = ? ` +
      `and @@session.autocommit = 1 and fence_token between 0 and ${token} and (fence_token = 0 or ${token} - fence_token <= ${MAX_JUMP}) ` +
      `and (fence_issuer is null or fence_issuer in (${issuer}, ${literal(shortIssuer(issuerOf(held)))}))`;
    return retryOnError(isRetryable, async (): Promise<Outcome<undefined>> => {
      const [given] = await pool.query({ sql }, [...values, id]);
      const { affectedRows } = given as { readonly affectedRows: number };
      if (affectedRows !== 0) return { status: 'applied', value: undefined, earlierIncarnation: undefined };
      return explainNoMatch(held, id);
    });
  };

  const change: MysqlRows['change'] = async (given, id, next) => {
    const lease = copyLease(given);
    return requireApplied(observe([lease], await update(lease, id, next)));
  };

  const open = async (lease: FencedLease, id: unknown): Promise<Outcome<RowTenure>> => {
    const { token } = lease;
    const raised = await update(lease, id, { set: '' });
    if (raised.status !== 'applied') return raised;
    // No lower token can change the row now. A higher token may have been accepted since the raise, so compare again.
    const found = await read(id, lease);
    if (found === undefined) return { status: 'missing' };
    const { row, verdict } = found;
    if (verdict.status !== 'admitted') return verdict;
    return { ...raised, value: serializable({ row, token, change: (next) => change(lease, id, next) }) };
  };

  return {
    change,
    async open(given, id) {
      const lease = copyLease(given);
      return requireApplied(observe([lease], await open(lease, id)));
    },
  };
}

function identifier(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}
