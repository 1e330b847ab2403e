/** Rejects the uses of a SQLite connection under which a write could escape its fence. */
import { GuardError } from '../core/guard-error.js';
import type { SqliteDatabase } from './file.js';

/** Returns the error for work that is not synchronous. */
export function asynchronousError(): GuardError {
  return new GuardError(
    'UNSAFE_USE',
    'the work of a guarded SQLite transaction must be synchronous, because code after an await would run outside the ' +
      'transaction. Await first, then call fenced.',
  );
}

/** Unlike `util.types`, the tag also identifies a bound function. */
export function isAsyncFunction(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object AsyncFunction]';
}

/** Returns a function that throws if a commit of `db` could keep an attached file's writes, and lose the fence. */
export function attachedFilesCheck(db: SqliteDatabase): () => void {
  const attached = db.prepare("select json_group_array(name) from pragma_database_list where file <> '' and seq > 1");
  const firstColumn = (row: unknown): string => String(Object.values(row as object)[0]);
  return () => {
    const names = JSON.parse(firstColumn(attached.get())) as string[];
    if (names.length === 0) return;
    for (const name of ['main', ...names]) {
      const mode = firstColumn(db.prepare(`pragma "${name.replaceAll('"', '""')}".journal_mode`).get());
      // Only a rollback journal on disk makes the commit of several files atomic.
      if (['delete', 'truncate', 'persist'].includes(mode)) continue;
      throw new GuardError(
        'UNSAFE_SETUP',
        `the connection has an attached file, and the journal mode of ${name} is ${mode}, so a power failure could keep a ` +
          'write and lose its fence. Give each file a connection and a guard of its own, or use journal_mode = delete',
      );
    }
  };
}
