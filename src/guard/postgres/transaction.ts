/** The driver interface of the PostgreSQL guards, the transaction handle passed to work, and error classification. */
import { NoRowMatchedError } from '../core/sql.js';

/** The result of a statement. The `QueryResult` of `pg` fits. */
export interface PostgresResult {
  /** The returned rows, keyed by column name. */
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** The number of rows returned or changed. Null for commands that report no count. */
  readonly rowCount: number | null;
  /** The first word of the server's command tag. A `commit` of a failed transaction reports `ROLLBACK`. */
  readonly command: string;
}

/** A connection taken from a pool. The `PoolClient` of `pg` fits. */
export interface PostgresConnection {
  /** Runs a statement. Without `values`, `text` may hold several statements; the result is then an array. */
  query(text: string, values?: unknown[]): Promise<PostgresResult>;
  /** Returns the connection to the pool, or closes it if `destroy` is true. */
  release(destroy?: boolean): void;
  /** Listens for the loss of the connection. Without a listener, that event would crash the process. */
  on(event: 'error', listener: (error: Error) => void): unknown;
  /** Removes a listener that was added with `on`. */
  removeListener(event: 'error', listener: (error: Error) => void): unknown;
}

/** The guard's source of connections. The `Pool` of `pg` fits. */
export interface PostgresPool {
  /** Takes a connection for exclusive use until it is released. */
  connect(): Promise<PostgresConnection>;
  /** Runs one statement on any free connection. */
  query(text: string, values?: unknown[]): Promise<PostgresResult>;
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
   * Runs one statement in the transaction, and throws any database error. Throws a TypeError for statements that would
   * begin or end a transaction, because only the guard may do that. Savepoints are allowed.
   */
  query(text: string, values?: readonly unknown[]): Promise<PostgresResult>;
  /**
   * Like `query`, for an insert, update or delete that must match a row. If it matches none, this method throws, the
   * transaction is rolled back and the outcome is `missing`. Do not catch that error.
   */
  change(text: string, values?: readonly unknown[]): Promise<PostgresResult>;
}

/** The work of a guarded transaction. It may be retried, so it must have no effects outside the transaction. */
export type PostgresWork<T> = (tx: FencedTransaction) => Promise<T> | T;

/** Matches transaction control, after which statements would be unguarded. `rollback to` a savepoint is allowed. */
const ENDS_TRANSACTION =
  /^\s*(?:begin|start|commit|end|abort|prepare\s+transaction|rollback(?!\s+(?:work\s+|transaction\s+)?to\b))\b/i;

/** The command tags that reveal transaction control inside a multi-statement query. */
const CONTROL = ['BEGIN', 'START', 'COMMIT', 'ROLLBACK', 'PREPARE'];

/** Thrown by {@link FencedTransaction.query} when a multi-statement query contained transaction control. */
export class MultiStatementError extends TypeError {}

/** Provides the {@link FencedTransaction} for a connection and tracks its first failure. */
export class TransactionHandle {
  /** The first error in the transaction, even if the work caught it. */
  failure: unknown;
  readonly tx: FencedTransaction;
  #open = true;

  constructor(connection: PostgresConnection) {
    const query = async (text: string, values?: readonly unknown[]): Promise<PostgresResult> => {
      if (!this.#open) throw new Error('this guarded transaction has ended and accepts no more statements');
      if (ENDS_TRANSACTION.test(statementOf(text))) {
        throw new TypeError(`only the guard may begin or end this transaction; rejected statement: ${text.trim()}`);
      }
      if (this.failure instanceof MultiStatementError) throw this.failure;
      try {
        const result: PostgresResult | readonly PostgresResult[] = await connection.query(text, values && [...values]);
        if (Array.isArray(result)) checkControl(result);
        return result;
      } catch (error) {
        this.failure ??= error;
        throw error;
      }
    };
    const change = async (text: string, values?: readonly unknown[]): Promise<PostgresResult> => {
      const result = await query(text, values);
      if (result.rowCount !== 0) return result;
      const cause = new NoRowMatchedError(`the statement matched no row: ${text.trim()}`);
      this.failure ??= cause;
      throw cause;
    };
    // The brand exists only at compile time.
    this.tx = { query, change } as unknown as FencedTransaction;
  }

  /** Makes all later statements throw. */
  close(): void {
    this.#open = false;
  }
}

/** Strips leading comments and empty statements. Block comments nest in PostgreSQL. */
function statementOf(text: string): string {
  let rest = text;
  for (;;) {
    rest = rest.replace(/^[\s;]+/, '');
    if (rest.startsWith('--')) rest = rest.replace(/^.*/, '');
    else if (rest.startsWith('/*')) rest = skipBlockComment(rest);
    else return rest;
  }
}

function skipBlockComment(text: string): string {
  let depth = 0;
  for (const { 0: mark, index } of text.matchAll(/\/\*|\*\//g)) {
    depth += mark === '/*' ? 1 : -1;
    if (depth === 0) return text.slice(index + mark.length);
  }
  return '';
}

/** Throws if the results of a multi-statement query include transaction control. */
function checkControl(results: readonly PostgresResult[]): void {
  const control = results.find(({ command }) => CONTROL.includes(command));
  if (control === undefined) return;
  throw new MultiStatementError(
    `${control.command} in a multi-statement query: only the guard may begin or end this transaction. Earlier writes, and ` +
      'later writes in the same query, may have been committed',
  );
}

/** Returns the SQLSTATE of `error`, or undefined if it has none. */
export function codeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}

/** Whether the error is a serialization failure or a deadlock, so that the whole transaction may be retried. */
export function isRetryable(error: unknown): boolean {
  const code = codeOf(error);
  return code === '40001' || code === '40P01';
}

/** Awaits a query. Wraps errors about a missing schema, function or privilege in an error that gives the remedy. */
export async function withSetupAdvice<T>(response: Promise<T>): Promise<T> {
  try {
    return await response;
  } catch (error) {
    const code = codeOf(error);
    if (code === '3F000' || code === '42883') {
      throw new Error(
        'a function of the fencing schema is missing from this database: apply fencing.sql, and outbox.sql for an outbox',
        { cause: error },
      );
    }
    if (code === '42501') {
      throw new Error('this role may not use the fencing schema: see the grants at the end of fencing.sql', {
        cause: error,
      });
    }
    throw error;
  }
}

/** Quotes a string as an SQL literal that is safe with either value of `standard_conforming_strings`. */
export function literal(text: string): string {
  const quoted = `'${text.replaceAll("'", "''").replaceAll('\\', '\\\\')}'`;
  return text.includes('\\') ? ` E${quoted}` : quoted;
}
