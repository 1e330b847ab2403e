/** The parts that the PostgreSQL and MySQL guards share for transactions of another library, such as an ORM. */
import { errorMessage } from '../../base/error-message.js';
import { GuardError } from './guard-error.js';
import { hasMethod } from './has-method.js';
import { sharedState } from './shared-state.js';
import type { SqlStatement } from './statements.js';
import type { LeaseInput } from './types.js';

/** Tells a guard how to use your database library. `Tx` is the library's handle of a transaction. */
export interface TransactionAdapter<Tx> {
  /**
   * Calls `work` in a new top-level transaction, on a connection that nothing else uses meanwhile. It must commit if
   * `work` resolves, and roll back and reject if `work` rejects.
   */
  readonly transaction: (work: (tx: Tx) => Promise<void>) => PromiseLike<unknown>;
  /** Runs one SQL statement without parameters on `tx`, and resolves to the library's result, which holds the rows. */
  readonly execute: (tx: Tx, sql: string) => PromiseLike<unknown>;
  /** Runs one SQL statement with its values on `tx`, and resolves to its row count. Only the guard's `write` needs it. */
  readonly write?: (tx: Tx, sql: string, values: readonly unknown[]) => PromiseLike<number>;
}

/** The work of a guarded transaction. It may be retried, so it must have no effects outside the transaction. */
export type TransactionWork<Tx, T> = (tx: Tx) => PromiseLike<T> | T;

/**
 * A guard for the transactions of your own database library. Only statements on the transaction's handle are fenced. A
 * write on another connection is outside the fence, unless its table is protected.
 */
export interface TransactionFence<Tx> {
  /**
   * Runs `work` in a fenced transaction, commits, and returns the work's value. The work sees every commit of earlier
   * holders. Under a shared lease it may only read. On PostgreSQL, contention restarts it up to four times.
   *
   * It rolls back and throws the work's own error, or a {@link GuardError}, whose `code` gives the reason. A driver's
   * error during the commit leaves the result unknown. Once the work has ended, its `tx` rejects every statement.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: TransactionWork<Tx, T>): Promise<T>;
  /**
   * Commits the statements in one transaction, and returns their row counts. A count of 0 does not roll back. It has the
   * guarantees and the errors of {@link TransactionFence.fenced}, and throws a TypeError for an invalid statement.
   */
  write(
    lease: LeaseInput | readonly LeaseInput[],
    statements: readonly SqlStatement[],
  ): Promise<{ readonly rowCount: number }[]>;
  /**
   * Fences a transaction that your code or framework has begun. Call it first in that transaction, and not in a nested
   * one. It retries nothing.
   *
   * It throws a {@link GuardError} if the lease is rejected, or if the transaction cannot be as safe as one of `fenced`.
   * Nothing of the transaction can then commit. It throws a TypeError if `tx` is not in a transaction.
   */
  advance(tx: Tx, lease: LeaseInput | readonly LeaseInput[]): Promise<void>;
}

/** The page with a recipe for each library and database. */
export const RECIPES = 'docs/guards/orms.md in the fencepost package';

/**
 * The adapters whose work the guard abandons at its limit. Their libraries reject a statement in a transaction that has
 * ended, but keep its connection from the pool for as long as the work runs.
 */
export const ABANDONABLE = sharedState('abandonable', () => new WeakSet());

/** Reports a library's error that follows a commit. Throwing it would make the caller believe that the write failed. */
export function warnAfterCommit(error: unknown): void {
  process.emitWarning(`a fenced transaction was committed, but its library then failed: ${errorMessage(error)}`);
}

/** For each library, the methods that identify its main object. Except in Sequelize, its transactions have them too. */
const LIBRARY_METHODS = [
  ['Prisma 8', ['toSql', 'prepare', 'transaction', 'execute']],
  ['Prisma 7', ['$queryRawUnsafe', '$executeRaw']],
  ['Kysely', ['selectFrom', 'withoutPlugins', 'executeQuery']],
  ['Drizzle', ['$with', 'selectDistinct']],
  ['TypeORM', ['getRepository', 'createQueryBuilder']],
  ['Sequelize', ['getQueryInterface', 'getDialect']],
  ['Knex', ['queryBuilder', 'raw']],
  ['postgres.js', ['unsafe', 'typed']],
] as const;

export type LibraryName = (typeof LIBRARY_METHODS)[number][0];

/** Returns the name of the library whose main object or transaction `value` is, or undefined if it is no known one. */
export function libraryOf(value: unknown): LibraryName | undefined {
  return LIBRARY_METHODS.find(([, methods]) => methods.every((method) => hasMethod(value, method)))?.[0];
}

/** Returns the pointer to the recipe for the library of `value`, for an error message. */
export function recipeFor(value: unknown, library = libraryOf(value)): string {
  return `see the recipe for ${library ?? 'your library'} in ${RECIPES}`;
}

/** Throws if the work returned a Kysely or TypeORM query that was never sent. A commit would hide that mistake. */
export function checkExecuted(value: unknown): void {
  if (hasMethod(value, 'execute') && (hasMethod(value, 'compile') || hasMethod(value, 'getQuery')))
    throw new GuardError(
      'UNSAFE_USE',
      'the guarded work returned a query that has not run: end it with .execute(). Nothing was written',
    );
}

/** The guard's statements return one string: this prefix, followed by JSON. */
export const REPORT_PREFIX = 'fencepost-report ';

/**
 * Returns the parsed JSON that one of the guard's statements selected. Each library has its own shape of result, so
 * the value is found by its prefix. Throws a TypeError if it is missing, because the statement may not have run.
 */
export function reportIn(result: unknown): unknown {
  const report = findReport(result, 4);
  if (report !== undefined) return JSON.parse(report.slice(REPORT_PREFIX.length));
  throw new TypeError(`the adapter's execute must run the statement and return its rows: see ${RECIPES}`);
}

function findReport(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string') return value.startsWith(REPORT_PREFIX) ? value : undefined;
  if (typeof value !== 'object' || value === null || depth === 0) return undefined;
  for (const part of 'rows' in value ? [value.rows] : Object.values(value)) {
    const report = findReport(part, depth - 1);
    if (report !== undefined) return report;
  }
  return undefined;
}
