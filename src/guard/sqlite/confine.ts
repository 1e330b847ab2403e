/** Keeps the work's statements inside its transaction, which SQLite ends by itself after some errors. */
import { GuardError } from '../core/guard-error.js';
import type { SqliteDatabase, SqliteStatement } from './file.js';

const STATEMENT_METHODS = ['run', 'get', 'all', 'iterate'];

function endedError(options?: ErrorOptions): Error {
  return new GuardError(
    'LEFT_TRANSACTION',
    'the guarded transaction ended during its work, by a commit, a rollback or an error that the work caught: ' +
      'no transaction is active. Let such errors end the work',
    options,
  );
}

/**
 * Runs `work` in the open transaction of `db`. Once that has ended, each statement throws, and so does this function.
 *
 * Programs and ORMs prepare statements before the work, and neither driver has a commit hook. So the check wraps the
 * methods of the driver's classes, which `statement` reveals. The work is synchronous, so no other code sees that.
 */
export function confine<T>(db: SqliteDatabase, statement: SqliteStatement, work: () => T): T {
  const check = (): void => {
    if ((Reflect.get(db, 'inTransaction') ?? Reflect.get(db, 'isTransaction')) === false) throw endedError();
  };
  // The savepoint also reveals a transaction that one call has replaced by another.
  db.exec('savepoint fencepost_guard');
  const restores = [precede(db, 'exec', check), ...STATEMENT_METHODS.map((name) => precede(statement, name, check))];
  let value: T;
  try {
    value = work();
  } finally {
    for (const restore of restores) restore();
  }
  try {
    db.exec('release fencepost_guard');
  } catch (cause) {
    throw String(cause).includes('no such savepoint') ? endedError({ cause }) : cause;
  }
  return value;
}

/** Makes a method of the class of `instance` call `check` first. Returns the function that undoes this. */
function precede(instance: object, name: string, check: () => void): () => unknown {
  const methods = Object.getPrototypeOf(instance) as Record<string, unknown> | null;
  const method = methods?.[name];
  if (methods === null || typeof method !== 'function') return () => undefined;
  Reflect.set(methods, name, function (this: unknown, ...args: unknown[]): unknown {
    check();
    return Reflect.apply(method, this, args) as unknown;
  });
  return () => Reflect.set(methods, name, method);
}
