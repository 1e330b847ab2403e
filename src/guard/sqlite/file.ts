/** The SQLite guard's driver interface, fence table and durability check. */
import { statfsSync } from 'node:fs';
import { isError } from '../../base/is-error.js';
import { serializable } from '../../base/json.js';
import { type Fence, isToken } from '../core/fence.js';
import { GuardError } from '../core/guard-error.js';
import { hasMethod } from '../core/has-method.js';

/** The part of a driver's prepared statement that the guard uses. */
export interface SqliteStatement {
  /** Runs the statement and returns the first row, or undefined if there is none. */
  get(...parameters: string[]): unknown;
  /** Runs the statement and returns the number of changed rows. */
  run(...parameters: string[]): { readonly changes: number | bigint };
}

/** A SQLite connection. The `Database` of `better-sqlite3` and the `DatabaseSync` of `node:sqlite` both fit. */
export interface SqliteDatabase {
  /** Runs statements without parameters. */
  exec(sql: string): unknown;
  /** Compiles one statement. */
  prepare(sql: string): SqliteStatement;
}

/** Fences have their own table so that they outlive the data. `strict` keeps a token from being stored as a double. */
export const FENCE_TABLE = `create table if not exists fencepost_fence (
  domain text primary key,
  token integer not null check (token > 0),
  issuer text not null,
  incarnation text not null
) strict, without rowid`;

/** The lowest value of `PRAGMA synchronous` at which SQLite syncs every commit. */
const FULL = 2;
const EXTRA = 3;
const UNSAFE_JOURNAL_MODES = ['off', 'memory'];

/** Linux's types of NFS and of the three versions of SMB, whose locks are not reliable. */
const NETWORK_FILE_SYSTEMS = [0x6969, 0x517b, 0xff534d42, 0xfe534d42];

/**
 * Makes commits survive a power failure in every journal mode. In the default mode, DELETE, removing the journal is the
 * commit, and only EXTRA syncs that removal. In the other modes EXTRA does the same as FULL.
 */
export const SYNC_COMMITS = 'pragma synchronous = extra';

/** Throws a TypeError that says what to pass unless `db` is a connection of a synchronous driver. */
export function checkDatabase(db: SqliteDatabase): void {
  if (hasMethod(db, 'exec') && hasMethod(db, 'prepare')) {
    // Asynchronous drivers have the same methods, but return no row from them.
    const statement = db.prepare('select 1 as one');
    if (hasMethod(statement, 'get') && Number(columnOf(statement.get(), 'one', 0)) === 1) return;
  }
  throw new TypeError(
    'the connection of sqliteFence has no synchronous exec and prepare. Pass new Database(file) from better-sqlite3 ' +
      'or new DatabaseSync(file) from node:sqlite, not a file name, an ORM or a connection of the sqlite3 package',
  );
}

/**
 * Throws if the file or the connection's settings could lose or tear a commit, and with it a raise of the fence. Returns a
 * function that checks the settings again, because the application can change them. In-memory databases are exempt.
 */
export function durabilityCheck(db: SqliteDatabase): () => void {
  const file = String(columnOf(db.prepare('pragma database_list').get(), 'file', 2));
  if (file === '') return () => undefined;
  if (NETWORK_FILE_SYSTEMS.includes(statfsSync(file).type))
    throw new GuardError(
      'UNSAFE_SETUP',
      'this SQLite file is on a network file system, where two holders could write at once: move it to a local disk',
    );
  requireDurability(db);
  const settings = db.prepare('select synchronous, journal_mode from pragma_synchronous, pragma_journal_mode');
  return () => {
    const row = settings.get();
    const hasUnsafeJournal = UNSAFE_JOURNAL_MODES.includes(String(columnOf(row, 'journal_mode', 1)));
    if (hasUnsafeJournal || Number(columnOf(row, 'synchronous', 0)) !== EXTRA) requireDurability(db);
  };
}

/** Throws unless the settings are safe, and sets `synchronous` to EXTRA. */
function requireDurability(db: SqliteDatabase): void {
  const problems: string[] = [];
  const synchronous = Number(pragma(db, 'synchronous'));
  if (!(synchronous >= FULL))
    problems.push(
      'a power failure could undo the latest commits and let a stale holder write: set PRAGMA synchronous = FULL',
    );
  const journal = String(pragma(db, 'journal_mode'));
  if (UNSAFE_JOURNAL_MODES.includes(journal))
    problems.push(
      `a crash could leave a transaction half written (journal_mode is ${journal}): set PRAGMA journal_mode = WAL`,
    );
  if (problems.length > 0)
    throw new GuardError('UNSAFE_SETUP', `this SQLite connection cannot store fences durably: ${problems.join('; ')}`);
  // Some builds lower the default when any connection switches the file to WAL mode. An explicit value is kept.
  db.exec(SYNC_COMMITS);
}

/** Parses a row of the fence table. Throws an Error that lists every problem if the row is invalid. */
export function parseFence(domain: string, row: unknown): Fence | undefined {
  if (row === undefined || row === null) return undefined;
  const [token, issuer, incarnation] = ['token', 'issuer', 'incarnation'].map((name, at) => columnOf(row, name, at));
  const problems: string[] = [];
  if (!isToken(token)) problems.push('token is not an integer from 1 to 2^63 - 1');
  if (typeof issuer !== 'string' || issuer === '') problems.push('issuer is not a non-empty string');
  if (typeof incarnation !== 'string') problems.push('incarnation is not a string');
  if (problems.length === 0) {
    return serializable({
      token: BigInt(token as string),
      issuer: issuer as string,
      incarnation: incarnation as string,
    });
  }
  throw new Error(
    `the row ${domain} of fencepost_fence is not a valid fence: ${problems.join('; ')}. Nothing was changed. To repair it, ` +
      'call reset with the most recently granted lease',
  );
}

function pragma(db: SqliteDatabase, name: string): unknown {
  return columnOf(db.prepare(`pragma ${name}`).get(), name, 0);
}

/** Reads a column by its name, or by its position if the connection returns rows as arrays. */
function columnOf(row: unknown, name: string, position: number): unknown {
  if (Array.isArray(row)) return row[position];
  return typeof row === 'object' && row !== null ? (row as Record<string, unknown>)[name] : undefined;
}

/** Whether the error is SQLITE_BUSY, as reported by either driver. */
export function isBusy(error: unknown): boolean {
  if (!isError(error)) return false;
  const { code, errcode } = error as { readonly code?: unknown; readonly errcode?: unknown };
  if (typeof code === 'string' && code.startsWith('SQLITE_BUSY')) return true;
  // The lowest byte of an extended result code is the primary code.
  return typeof errcode === 'number' && (errcode & 0xff) === 5;
}
