/** Finds a SQLite driver for `fencepost fence`. */
import { resolve } from 'node:path';
import { loadDriver, unusableDriverError } from '../../admin/driver.js';
import { codeOf, driverMessage, ResourceError } from '../../admin/resource-error.js';

const PACKAGE = 'better-sqlite3';
const SQLITE_CORRUPT = 11;

interface Statement {
  get(...values: unknown[]): unknown;
  all(...values: unknown[]): unknown[];
  run(...values: unknown[]): unknown;
}

/** A connection of either driver. */
export interface Database {
  prepare(sql: string): Statement;
  exec(sql: string): unknown;
  close(): unknown;
}

/** Opens a database file that exists. */
type Connect = (file: string) => Database;

/**
 * Loads the `better-sqlite3` of the project in `folder`. If that package is missing or unusable, Node's own driver
 * takes its place, so that the command needs no project. Throws a `ResourceError` (`NO_DRIVER`) if neither works.
 */
export function loadSqlite(folder: string): Connect {
  try {
    return loadPackage(folder);
  } catch (cause) {
    const builtin = process.getBuiltinModule('node:sqlite') as
      | { readonly DatabaseSync: new (file: string) => Database }
      | undefined;
    // An absolute path cannot be mistaken for a `file:` URI.
    if (builtin !== undefined) return (file) => new builtin.DatabaseSync(resolve(file));
    const other = `Node 22.13 or later needs no package, but this is Node ${process.versions.node}`;
    throw new ResourceError('NO_DRIVER', `${driverMessage(cause)}. ${other}`, { cause });
  }
}

function loadPackage(folder: string): Connect {
  const Database = loadDriver(PACKAGE, folder) as new (file: string, options?: { fileMustExist: true }) => Database;
  try {
    // The first connection loads the native addon, which may have been built for another Node version.
    new Database(':memory:').close();
  } catch (error) {
    throw unusableDriverError(PACKAGE, error);
  }
  return (file) => new Database(file, { fileMustExist: true });
}

/** Whether the error is SQLITE_CORRUPT, as reported by either driver. */
export function isCorrupt(error: unknown): boolean {
  if (codeOf(error).startsWith('SQLITE_CORRUPT')) return true;
  const errcode = error instanceof Error && 'errcode' in error ? error.errcode : undefined;
  // The lowest byte of an extended result code is the primary code.
  return typeof errcode === 'number' && (errcode & 0xff) === SQLITE_CORRUPT;
}
