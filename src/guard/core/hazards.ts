/** Rejects the settings of a library under which guarded work would be unsafe. */
import { libraryOf } from './adapter.js';
import { drizzleKindsOf } from './drizzle.js';
import { GuardError } from './guard-error.js';
import { hasMethod } from './has-method.js';

interface Drizzle {
  /** Set by `withReplicas`. */
  readonly $primary?: Drizzle;
  /** Only the main object has it. */
  readonly $client?: unknown;
  readonly session?: { readonly cache?: unknown; readonly client?: unknown };
}

interface TypeOrm {
  /** A transaction has it, and the main object is its own data source. */
  readonly dataSource?: TypeOrm;
  readonly queryResultCache?: unknown;
}

/** Throws a {@link GuardError} if the main object or the transaction of a known library has an unsafe setting. */
export function checkNoHazard(value: unknown): void {
  const library = libraryOf(value);
  if (library === 'TypeORM') {
    const db = value as TypeOrm;
    if ((db.dataSource ?? db).queryResultCache !== undefined) throw cacheError('DataSource');
  } else if (library === 'Drizzle') {
    const { $client, session } = (value as Drizzle).$primary ?? (value as Drizzle);
    if (session?.cache !== undefined && !drizzleKindsOf(session.cache).includes('NoopCache'))
      throw cacheError('Drizzle object');
    // A pool has lent the connection of a transaction, if that connection can be released.
    checkPooled($client ?? (hasMethod(session?.client, 'release') ? undefined : session?.client));
  }
}

/** Where Drizzle, Knex, TypeORM and Sequelize show that a transaction is a savepoint. */
interface Nesting {
  readonly nestedIndex?: number;
  readonly parentTransaction?: unknown;
  readonly queryRunner?: { readonly transactionDepth?: number };
  readonly parent?: unknown;
}

/** Whether `tx` is a nested transaction of a library that tells. */
export function isSavepoint(tx: unknown): boolean {
  const library = libraryOf(tx);
  const found = Object(tx) as Nesting;
  return (
    (library === 'Drizzle' && (found.nestedIndex ?? 0) > 0) ||
    (library === 'Knex' && found.parentTransaction !== undefined) ||
    (library === 'TypeORM' && (found.queryRunner?.transactionDepth ?? 1) > 1) ||
    (library === undefined && hasMethod(found.parent, 'afterCommit'))
  );
}

export function savepointError(options?: ErrorOptions): GuardError {
  return new GuardError(
    'UNSAFE_USE',
    'advance was called in a savepoint, whose rollback would unlock the fence. Join the outermost transaction',
    options,
  );
}

/** Throws a {@link GuardError} if `client` is a single connection of `pg` or `mysql2`. */
export function checkPooled(client: unknown): void {
  if (!hasMethod(client, 'escapeLiteral') && !hasMethod(client, 'beginTransaction')) return;
  throw new GuardError(
    'UNSAFE_SETUP',
    "the guard needs a pool, because on a single connection one call commits another call's writes. For one " +
      'connection, use new pg.Pool({ max: 1 }) or createPool({ connectionLimit: 1 })',
  );
}

function cacheError(what: string): GuardError {
  return new GuardError(
    'UNSAFE_SETUP',
    `this ${what} has a query cache, from which guarded work would read old values. Give the guard a second ${what} ` +
      'without the option cache',
  );
}
