/** The driver interface of the MySQL guards, the transaction handle passed to work, and error classification. */
import { codesOf, mentions } from '../../base/error-codes.js';
import type { TransactionWork } from '../core/adapter.js';
import { endedError, GuardError } from '../core/guard-error.js';
import type { Handle } from '../core/revocable.js';
import { SetupError } from '../core/sql-errors.js';
import { NoRowMatchedError } from '../core/sql.js';

/** A statement with driver options that override the pool's. */
export interface MysqlStatement {
  /** The SQL text. */
  sql: string;
  /** If false, rows are objects keyed by column name instead of arrays. */
  rowsAsArray?: boolean;
  /** If false, the columns of a row are not grouped by table. */
  nestTables?: boolean;
  /** Converts a column value to a JavaScript value. `next` applies the driver's default conversion. */
  typeCast?: (field: unknown, next: () => unknown) => unknown;
}

/** A connection taken from a pool. The `PoolConnection` of `mysql2/promise` fits. */
export interface MysqlConnection {
  /** Runs a statement. Resolves to the rows or a result header, followed by the column metadata. */
  query(statement: MysqlStatement, values?: unknown[]): Promise<[unknown, unknown]>;
  /** Returns the connection to the pool. */
  release(): void;
  /** Closes the connection, which makes the server roll back any open transaction. */
  destroy(): void;
}

/** The guard's source of connections. The `Pool` of `mysql2/promise` fits, with any options and flags. */
export interface MysqlPool {
  /** Takes a connection for exclusive use until it is released. */
  getConnection(): Promise<MysqlConnection>;
  /** Runs one statement on any free connection. */
  query(statement: MysqlStatement, values?: unknown[]): Promise<[unknown, unknown]>;
}

/** A row as the driver returns it, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** The result of a statement in a guarded transaction. */
export interface MysqlResult {
  /** The returned rows. For a procedure, the rows of its first result set. */
  readonly rows: readonly Row[];
  /**
   * The number of rows returned or matched. An update counts matched rows even if it left them unchanged, regardless of
   * the connection's flags. `on duplicate key update` reports the server's affected-rows count.
   */
  readonly rowCount: number;
  /** The `auto_increment` value of the first inserted row, or 0 if none was generated. */
  readonly insertId: number | string;
}

declare const FENCED: unique symbol;

/**
 * A transaction that has passed and locked its fence. Its statements take effect under the lease or not at all. Only a
 * guard can create one, so a function that takes a `FencedTransaction` cannot be called with a pool or a connection.
 * Its methods throw once the work has ended.
 */
export interface FencedTransaction {
  /** A compile-time brand. It does not exist at run time. */
  readonly [FENCED]: true;
  /**
   * Runs one statement in the transaction, and throws any database error.
   *
   * Throws a `GuardError` for statements that would end the transaction: transaction control, and DDL, which commits
   * implicitly. Savepoints and temporary tables are allowed.
   *
   * A failed statement rolls back only itself, so the work may continue. After a deadlock, a lock wait timeout or a
   * snapshot conflict, however, all further statements throw, and so does `fenced`.
   */
  query(text: string, values?: readonly unknown[]): Promise<MysqlResult>;
  /**
   * Like `query`, for an insert, update or delete that must match a row. If it matches none, this method throws, the
   * transaction is rolled back and `fenced` throws a `NotAppliedError`. Do not catch that error.
   */
  change(text: string, values?: readonly unknown[]): Promise<MysqlResult>;
}

/** The work of a guarded transaction. A rollback cannot undo its effects outside the transaction. */
export type MysqlWork<T> = (tx: FencedTransaction) => Promise<T> | T;

/** Overrides the options of a pool that change the shape of rows. */
export const FLAT_ROWS = { rowsAsArray: false, nestTables: false } as const;

/** Matches leading comments. Of an executable comment (`/*!`) it matches only the opener, since the rest is code. */
const COMMENTS = /^(?:\s+|#[^\n]*(?:\n|$)|--(?:[ \t][^\n]*)?(?:\n|$)|\/\*(?!M?!)[^]*?\*\/|\/\*M?!\d*)+/;

/**
 * Matches statements that would end the transaction or switch away from the database with the fences. An end that this
 * pattern misses, for example inside a procedure, is detected by `fencing_leave` before the commit.
 */
const ENDS_TRANSACTION = new RegExp(
  [
    String.raw`^(?:begin|start|commit|xa|use|alter|truncate|rename|grant|revoke|lock|unlock)\b`,
    String.raw`^(?:analyze|check|optimize|repair|cache|load\s+index|flush|reset|install|uninstall|stop|change)\b`,
    String.raw`^rollback\b(?!\s+(?:work\s+)?to\b)`,
    String.raw`^(?:create|drop)\s+(?!(?:or\s+replace\s+)?temporary\b)`,
    String.raw`^set\s+(?:@@|(?:session|local|global|transaction|password)\b|[^]*\bautocommit\b)`,
    String.raw`^call\s+(?:[^\s(]+\.)?${'`'}?fencing_`,
  ].join('|'),
  'i',
);

/** Matches the three counts in an update's info string (matched, changed, warnings) and captures the first. */
const MATCHED = /^\D*(\d+)\D+\d+\D+\d+\D*$/;

/** Provides the {@link FencedTransaction} for a connection and tracks whether it may commit. */
export class TransactionHandle implements Handle<FencedTransaction> {
  /** The first error that forbids the commit, even if the work caught it. */
  failure: Error | undefined;
  /** The number of statements in flight. */
  pending = 0;
  readonly #tx: FencedTransaction;
  #open = true;

  constructor(connection: MysqlConnection) {
    const query = async (text: string, values?: readonly unknown[]): Promise<MysqlResult> => {
      if (!this.#open) throw endedError();
      const statement = text.replace(COMMENTS, '');
      if (ENDS_TRANSACTION.test(statement))
        throw new GuardError(
          'UNSAFE_USE',
          `only the guard may begin or end this transaction; rejected statement: ${text.trim()}`,
        );
      if (this.failure !== undefined) {
        throw new GuardError('UNSAFE_USE', 'this transaction is rolled back and accepts no more statements', {
          cause: this.failure,
        });
      }
      this.pending++;
      try {
        const [given] = await connection.query({ sql: text, ...FLAT_ROWS }, values && [...values]);
        return resultOf(given, statement);
      } catch (error) {
        if (isRetryable(error) || error instanceof MultiStatementError) this.failure = error as Error;
        throw error;
      } finally {
        this.pending--;
      }
    };
    const change = async (text: string, values?: readonly unknown[]): Promise<MysqlResult> => {
      const result = await query(text, values);
      if (result.rowCount !== 0) return result;
      const cause = new NoRowMatchedError(`the statement matched no row: ${text.trim()}`);
      this.failure ??= cause;
      throw cause;
    };
    // The brand exists only at compile time.
    this.#tx = { query, change } as unknown as FencedTransaction;
  }

  run<T>(work: TransactionWork<FencedTransaction, T>): PromiseLike<T> | T {
    return work(this.#tx);
  }

  revoke(): void {
    this.#open = false;
  }
}

class MultiStatementError extends GuardError {}

/** The driver's result for a statement that returns no rows. */
interface Header {
  readonly affectedRows: number;
  readonly insertId: number | string;
  readonly info: string;
}

function resultOf(given: unknown, statement: string): MysqlResult {
  if (!Array.isArray(given)) {
    const { affectedRows, insertId, info } = given as Header;
    const inserts = /^(?:insert|replace)\b/i.test(statement);
    const matched = inserts ? undefined : MATCHED.exec(info)?.[1];
    return { rows: [], rowCount: Math.max(affectedRows, Number(matched ?? 0)), insertId };
  }
  const [first] = given as readonly unknown[];
  if (isHeader(first))
    throw new MultiStatementError(
      'LEFT_TRANSACTION',
      'send one statement at a time; this transaction will be rolled back',
    );
  const rows = (Array.isArray(first) ? first : given) as readonly Row[];
  return { rows, rowCount: rows.length, insertId: 0 };
}

function isHeader(given: unknown): given is Header {
  return typeof given === 'object' && given !== null && 'serverStatus' in given && 'affectedRows' in given;
}

/** Runs a guard statement, overriding the pool's row format. For a procedure, returns the first result set. */
export async function rowsOf(
  connection: Pick<MysqlConnection, 'query'>,
  sql: string,
  values?: unknown[],
): Promise<readonly Row[]> {
  const statement: MysqlStatement = { sql, ...FLAT_ROWS, typeCast: (_, next) => next() };
  const [given] = await withSetupAdvice(connection.query(statement, values));
  const [first] = Array.isArray(given) ? (given as readonly unknown[]) : [];
  return (Array.isArray(first) ? first : given) as readonly Row[];
}

/** Returns the server's error number of `error`, or undefined if it has none. */
export function errnoOf(error: unknown): number | undefined {
  if (typeof error !== 'object' || error === null || !('errno' in error)) return undefined;
  return typeof error.errno === 'number' ? error.errno : undefined;
}

/** A lock wait timed out. */
const LOCK_TIMEOUT = 1205;
/** A lock wait timeout, a deadlock, and a row that changed after the snapshot (`innodb_snapshot_isolation`). */
export const CONTENTION = [LOCK_TIMEOUT, 1213, 1020];
/** A lock wait timeout, and a statement that exceeded MariaDB's `max_statement_time`. */
export const TIMEOUTS = [LOCK_TIMEOUT, 1969];

/** Whether the error is due to contention, so that the whole transaction may be retried. */
export function isRetryable(error: unknown): boolean {
  return CONTENTION.includes(errnoOf(error) ?? 0);
}

/** The error number for both a missing procedure and a missing savepoint. */
export const DOES_NOT_EXIST = 1305;

/** The account may not call a procedure. The server also reports this for a missing one that it was not granted. */
const EXECUTE_DENIED = 1370;
/** The account may not use a table. The operator's procedures run with the privileges of their caller. */
const TABLE_DENIED = 1142;
const MIGRATE = 'run fencepost fence migrate --grant USER as the owner of the database';

/** Awaits a query. Throws a {@link SetupError} if procedures or privileges are missing. */
export async function withSetupAdvice<T>(response: PromiseLike<T>): Promise<T> {
  try {
    return await response;
  } catch (error) {
    const codes = codesOf(error);
    if (codes.has(String(DOES_NOT_EXIST)) && !mentions(error, 'fencing_guard')) {
      const message = `the fencing procedures in this database are missing or outdated: ${MIGRATE}`;
      throw new SetupError('NOT_MIGRATED', message, error);
    }
    const fencesDenied = codes.has(String(TABLE_DENIED)) && /fencing_(?:fence|history)\b/.test(String(error));
    if (codes.has(String(EXECUTE_DENIED)) || fencesDenied) {
      const message = `this account may not call the fencing procedures, or they are missing: ${MIGRATE}. Only the owner may call reset and allowIssuer`;
      throw new SetupError('NOT_GRANTED', message, error);
    }
    throw error;
  }
}

/** Decodes a hex-encoded string; null stays null. Hex keeps the connection's character set from altering it. */
export function decodeHex(hex: unknown): string | null {
  return hex === null ? null : Buffer.from(hex as string, 'hex').toString();
}

/** Quotes a string as an SQL literal that is safe under any SQL mode and connection character set. */
export function literal(text: string): string {
  return `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
}
