/** The driver interface of the PostgreSQL guards, the transaction handle passed to work, and error classification. */
import type { EventEmitter } from 'node:events';
import { codesOf } from '../../base/error-codes.js';
import { libraryOf, RECIPES, recipeFor, type TransactionWork } from '../core/adapter.js';
import type { Report } from '../core/fenced-sql.js';
import { endedError, GuardError } from '../core/guard-error.js';
import { hasMethod } from '../core/has-method.js';
import type { Handle } from '../core/revocable.js';
import { SetupError } from '../core/sql-errors.js';
import { NoRowMatchedError } from '../core/sql.js';
import type { SqlStatement } from '../core/statements.js';

/** The lowest valid `limitMs`. */
export const MIN_LIMIT_MS = 100;

/** The result of a statement. The `QueryResult` of `pg` fits. */
export interface PostgresResult {
  /** The returned rows, keyed by column name. */
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** The number of rows returned or changed. Null for commands that report no count. */
  readonly rowCount: number | null;
  /** The first word of the server's command tag. A `commit` of a failed transaction reports `ROLLBACK`. */
  readonly command: string;
}

/** A statement for `write`. */
export type PostgresStatement = SqlStatement;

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
  /** Removes all listeners. The guard calls it on a destroyed connection, so that its errors do not reach the pool. */
  removeAllListeners?(event: 'error'): unknown;
}

/** The guard's source of connections. The `Pool` of `pg` fits. */
export interface PostgresPool {
  /** Takes a connection for exclusive use until it is released. */
  connect(): Promise<PostgresConnection>;
  /** Runs one statement on any free connection. */
  query(text: string, values?: unknown[]): Promise<PostgresResult>;
}

/** Throws a TypeError that names the remedy unless `pool` has `methods` and is not another library's object. */
export function checkPool(guard: string, pool: unknown, methods: readonly (keyof PostgresPool)[]): void {
  // These libraries have methods of the same names, with other arguments and results.
  const lookalike = ['TypeORM', 'Sequelize', 'Prisma 8'].includes(libraryOf(pool) ?? '');
  if (lookalike || !methods.every((method) => hasMethod(pool, method)))
    throw new TypeError(`${guard} takes a pg.Pool. For an ORM, use postgresOrm: ${recipeFor(pool)}`);
  if (methods.includes('connect') && hasMethod(pool, 'escapeLiteral'))
    throw new TypeError(`${guard} takes a pg.Pool, not a pg.Client. For one connection, use new pg.Pool({ max: 1 })`);
}

/** `instanceof` would miss Neon's driver, which brings its own EventEmitter. A test's mock has only the methods. */
export function isEmitter(value: unknown): value is EventEmitter {
  return (
    hasMethod(value, 'on') && hasMethod(value, 'listeners') && Array.isArray((value as EventEmitter).listeners('error'))
  );
}

/** Keeps the loss of an idle connection from ending the process, as it does if a `pg` pool has no listener. */
export function warnOfLostConnections(pool: PostgresPool | EventEmitter): void {
  if (!isEmitter(pool) || pool.listeners('error').length > 0) return;
  pool.on('error', ({ message }: Error) => {
    if (pool.listeners('error').length === 1) process.emitWarning(`an idle PostgreSQL connection was lost: ${message}`);
  });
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
   * Runs one statement in the transaction, and throws any database error. Throws a `GuardError` for statements that would
   * begin or end a transaction, because only the guard may do that. Savepoints are allowed.
   */
  query(text: string, values?: readonly unknown[]): Promise<PostgresResult>;
  /**
   * Like `query`, for an insert, update or delete that must match a row. If it matches none, this method throws, the
   * transaction is rolled back and `fenced` throws a `NotAppliedError`. Do not catch that error.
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
export class MultiStatementError extends GuardError {}

/** Provides the {@link FencedTransaction} for a connection and tracks its first failure. */
export class TransactionHandle implements Handle<FencedTransaction> {
  /** The first error in the transaction, even if the work caught it. */
  failure: unknown;
  /** The error that forbids a commit, even if the work caught it. A savepoint cannot undo it. */
  fatal: MultiStatementError | NoRowMatchedError | undefined;
  /** The number of statements in flight. */
  pending = 0;
  readonly #tx: FencedTransaction;
  #open = true;

  constructor(connection: PostgresConnection) {
    const query = async (text: string, values?: readonly unknown[]): Promise<PostgresResult> => {
      if (!this.#open) throw endedError();
      if (typeof text !== 'string')
        throw new TypeError(
          `tx takes SQL as a string. For an ORM, use postgresOrm. Otherwise use postgresTransactions: see ${RECIPES}`,
        );
      if (ENDS_TRANSACTION.test(statementOf(text))) {
        throw new GuardError(
          'UNSAFE_USE',
          `only the guard may begin or end this transaction; rejected statement: ${text.trim()}`,
        );
      }
      if (this.fatal instanceof MultiStatementError) throw this.fatal;
      this.pending++;
      try {
        const result: PostgresResult | readonly PostgresResult[] = await connection.query(text, values && [...values]);
        if (Array.isArray(result)) checkControl(result);
        return result;
      } catch (error) {
        this.failure ??= error;
        if (error instanceof MultiStatementError) this.fatal = error;
        else if (mayCommit(text, values) && (await isOutsideTransaction(connection)))
          this.fatal = controlError('COMMIT or ROLLBACK', error);
        throw this.fatal instanceof MultiStatementError ? this.fatal : error;
      } finally {
        this.pending--;
      }
    };
    const change = async (text: string, values?: readonly unknown[]): Promise<PostgresResult> => {
      const result = await query(text, values);
      if (result.rowCount !== 0) return result;
      const cause = new NoRowMatchedError(`the statement matched no row: ${text.trim()}`);
      this.fatal ??= cause;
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
  if (control !== undefined) throw controlError(control.command, undefined);
}

function controlError(command: string, cause: unknown): MultiStatementError {
  return new MultiStatementError(
    'LEFT_TRANSACTION',
    `${command} in a multi-statement query: only the guard may begin or end this transaction. Later writes in ` +
      'the same query may have been committed',
    { cause },
  );
}

/** Whether a query may hold several statements. If one fails, the driver does not report the earlier ones. */
function mayCommit(text: string, values: readonly unknown[] | undefined): boolean {
  return (values ?? []).length === 0 && /;\s*\S/.test(text);
}

/** After an error, a statement succeeds only if the connection has left its transaction. */
function isOutsideTransaction(connection: PostgresConnection): Promise<boolean> {
  return connection.query('select').then(
    () => true,
    () => false,
  );
}

/** The SQLSTATE of any statement in a transaction that has failed. */
export const IN_FAILED_TRANSACTION = '25P02';
/** The SQLSTATE of a commit before `finish`, and of `finish` after the transaction has ended. */
export const LEFT_TRANSACTION = 'FT008';
/** The SQLSTATE `lock_not_available`, raised when `lock_timeout` expires. */
export const LOCK_TIMEOUT = '55P03';

export const startCall = (limitMs: number, leases: string): string => `fencing.start(${limitMs}, ${literal(leases)})`;
export const finishCall = ({ transaction }: Report): string => `fencing.finish(${literal(transaction)})`;

/** Explains an error of `finish`. `swallowed` is the error that made the transaction fail, if it is known. */
export function finishError(error: unknown, swallowed: unknown = error): unknown {
  const codes = codesOf(error);
  if (codes.has(IN_FAILED_TRANSACTION)) {
    const message = 'a statement in the guarded work failed, but the work continued: nothing was written';
    return new GuardError('UNSAFE_USE', message, { cause: swallowed });
  }
  if (!codes.has(LEFT_TRANSACTION)) return error;
  const message =
    'the work left its fenced transaction by a commit or a rollback. Its later writes may be committed: check the ' +
    'data, and let fenced end the transaction';
  return new GuardError('LEFT_TRANSACTION', message, { cause: error });
}

export function openTransactionError(): GuardError {
  return new GuardError(
    'UNSAFE_USE',
    'the guard got a connection whose open transaction holds locks or writes, which the guard would commit. End that ' +
      'transaction first, move its statements into the work, or join it with advance',
  );
}

/** Returns the SQLSTATE of `error`, or undefined if it has none. */
export function codeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}

/** The SQLSTATEs of a serialization failure and a deadlock. After either, the whole transaction may be retried. */
export const CONTENTION: readonly string[] = ['40001', '40P01'];

/** Whether the error is one of {@link CONTENTION}. */
export function isRetryable(error: unknown): boolean {
  return CONTENTION.includes(codeOf(error) ?? '');
}

/** Awaits a query. Wraps errors about a missing schema, function or privilege in a {@link SetupError}. */
export async function withSetupAdvice<T>(response: Promise<T>): Promise<T> {
  try {
    return await response;
  } catch (error) {
    const codes = codesOf(error);
    if (codes.has('3F000') || codes.has('42883')) {
      const message =
        'a function of the fencing schema is missing from this database: run fencepost fence migrate --grant ROLE';
      throw new SetupError('NOT_MIGRATED', message, error);
    }
    if (codes.has('42501')) {
      const message =
        'this role may not use the fencing schema: run fencepost fence migrate --grant ROLE as the owner of the ' +
        'schema. Only that owner may reset a fence or change its issuer';
      throw new SetupError('NOT_GRANTED', message, error);
    }
    throw error;
  }
}

/**
 * Quotes a string as an SQL literal that is safe with either value of `standard_conforming_strings`. Most ASCII
 * punctuation is escaped, because some libraries replace `?`, `$1` or `:name` even inside a literal.
 */
export function literal(text: string): string {
  const hex = (character: string): string => character.charCodeAt(0).toString(16).padStart(2, '0');
  return `E'${text.replace(/[^\w ./\u0080-\uffff-]/g, (character) => `\\x${hex(character)}`)}'`;
}
