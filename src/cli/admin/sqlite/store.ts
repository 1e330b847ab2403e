/** Implements `fencepost fence` for a SQLite file. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { isError } from '../../../base/is-error.js';
import { fault, note } from '../../admin/findings.js';
import { ResourceError, driverMessage } from '../../admin/resource-error.js';
import type {
  Diagnosis,
  FenceStore,
  Finding,
  ResetRequest,
  SchemaKind,
  StoredFence,
  OpenOptions,
} from '../../admin/store.js';
import { FENCE_TABLE, SYNC_COMMITS } from '../../../guard/sqlite/file.js';

/** The file stores no version: the fence table has had only one layout, which the guard also creates. */
const VERSION = 1;
/** Records each `fence reset` with the operator's note. The guard does not use this table. */
const HISTORY_TABLE = `create table if not exists fencepost_fence_history (
  at text not null default (strftime('%Y-%m-%dT%H:%M:%fZ')),
  domain text not null,
  token_before integer not null,
  token_after integer not null,
  note text not null
) strict`;
const SQLITE_CORRUPT = 11;
const COLUMNS = ['domain TEXT', 'token INTEGER', 'issuer TEXT', 'incarnation TEXT'];
// The token is read as text, because the driver would convert an integer to a double.
const SELECT = 'select domain, cast(token as text) as token, issuer, incarnation from fencepost_fence';

/** SQLite as a resource for `fencepost fence`. */
export const sqlite: SchemaKind = {
  schemes: ['sqlite'],
  addressFormat: 'sqlite:FILE',
  migration: () => ({ version: VERSION, sql: `${FENCE_TABLE};\n${HISTORY_TABLE};\n` }),
  addressError: (address) => {
    if (fileOf(address) === '') return 'names no file: sqlite:orders.db, or sqlite:/var/lib/orders.db';
    return /^sqlite:\/\/[^/]/.test(address)
      ? 'names a host: start an absolute path with one slash or three'
      : undefined;
  },
  open: (address, options) => Promise.resolve().then(() => open(fileOf(address), options)),
};

function fileOf(address: string): string {
  return address.slice('sqlite:'.length).replace(/^\/\/(?=\/)/, '');
}

function open(file: string, { timeoutMs }: OpenOptions): FenceStore {
  if (!existsSync(file)) {
    const next = 'correct the path, or let the application create the file first';
    throw new ResourceError('NO_CONNECTION', `${file} cannot be opened: there is no such file; ${next}`);
  }
  // An import would load SQLite into every command that knows a fence's address.
  const driver = process.getBuiltinModule('node:sqlite');
  let db: DatabaseSync;
  try {
    // An absolute path cannot be mistaken for a `file:` URI.
    db = new driver.DatabaseSync(resolve(file));
  } catch (error) {
    throw failure('NO_CONNECTION', file, error);
  }
  try {
    db.exec(`pragma busy_timeout = ${timeoutMs}`);
    // A reset must survive a power failure, like a raise.
    db.exec(SYNC_COMMITS);
    const { version } = db.prepare('select sqlite_version() as version').get() as { readonly version: string };
    return new SqliteStore(db, file, `SQLite ${version}, ${file}`);
  } catch (error) {
    db.close();
    throw failure('NO_CONNECTION', file, error);
  }
}

function failure(code: 'NO_CONNECTION' | 'REFUSED', file: string, cause: unknown): ResourceError {
  const what = code === 'NO_CONNECTION' ? 'cannot be opened' : 'refused';
  return new ResourceError(code, `${file} ${what}: ${driverMessage(cause)}`, { cause });
}

class SqliteStore implements FenceStore {
  readonly name: string;
  readonly #db: DatabaseSync;
  readonly #file: string;

  constructor(db: DatabaseSync, file: string, name: string) {
    this.#db = db;
    this.#file = file;
    this.name = name;
  }

  migrate() {
    return this.#wrapErrors(() =>
      this.#transaction(() => {
        const before = this.#shape() === 'none' ? undefined : VERSION;
        if (before !== undefined) this.#requireFenceTable();
        this.#db.exec(sqlite.migration().sql);
        return { before };
      }),
    );
  }

  async *fences(): AsyncGenerator<StoredFence> {
    yield* await this.#wrapErrors(() => {
      this.#requireFenceTable();
      return this.#db.prepare(`${SELECT} order by domain`).all().map(fenceOf);
    });
  }

  fence(domain: string) {
    return this.#wrapErrors(() => {
      this.#requireFenceTable();
      return this.#read(domain);
    });
  }

  observed() {
    // SQLite has no observe mode. Writes that bypass the guard are not recorded.
    return Promise.resolve([]);
  }

  reset({ domain, token, note, incarnation }: ResetRequest) {
    return this.#wrapErrors(() =>
      this.#transaction(() => {
        this.#requireFenceTable();
        const before = this.#read(domain);
        if (before === undefined) return undefined;
        this.#db.exec(HISTORY_TABLE);
        this.#db
          .prepare('update fencepost_fence set token = cast(? as integer), incarnation = ? where domain = ?')
          .run(String(token), incarnation ?? before.incarnation ?? null, domain);
        this.#db
          .prepare(
            'insert into fencepost_fence_history (domain, token_before, token_after, note) ' +
              'values (?, cast(? as integer), cast(? as integer), ?)',
          )
          .run(domain, String(before.token), String(token), note);
        return before;
      }),
    );
  }

  diagnose() {
    return this.#wrapErrors((): Diagnosis => {
      const shape = this.#shape();
      if (shape !== 'ours') return { findings: [shape === 'none' ? NOT_MIGRATED : WRONG_TABLE], readable: false };
      const findings: Finding[] = [NO_LIMIT];
      const [damage] = this.#integrity();
      if (damage !== undefined) {
        const next = 'restore the file from a backup, then have every holder acquire a new lease';
        findings.push(fault('damaged', 'fencepost_fence', `fails the integrity check (${damage}): ${next}`));
      }
      const triggers = this.#db
        .prepare("select name from sqlite_schema where type = 'trigger' and tbl_name = 'fencepost_fence'")
        .all() as { readonly name: string }[];
      for (const { name } of triggers)
        findings.push(
          fault('fence-trigger', name, 'is a trigger on the fence table and could lower or delete a fence: drop it'),
        );
      return { findings, readable: damage === undefined };
    });
  }

  close() {
    this.#db.close();
    return Promise.resolve();
  }

  #read(domain: string): StoredFence | undefined {
    const row = this.#db.prepare(`${SELECT} where domain = ?`).get(domain);
    return row === undefined ? undefined : fenceOf(row);
  }

  /** Whether `fencepost_fence` is absent, is the guard's table, or is some other object with that name. */
  #shape(): 'none' | 'ours' | 'strange' {
    const found = this.#db.prepare("select type, strict from pragma_table_list('fencepost_fence')").get();
    if (found === undefined) return 'none';
    const columns = this.#db.prepare("select name, type from pragma_table_info('fencepost_fence')").all() as {
      readonly name: string;
      readonly type: string;
    }[];
    const same = columns.map(({ name, type }) => `${name} ${type.toUpperCase()}`).join() === COLUMNS.join();
    const { type, strict } = found as { readonly type: string; readonly strict: number };
    return same && type === 'table' && strict === 1 ? 'ours' : 'strange';
  }

  /** Returns the problems that SQLite's integrity check finds in the fence table. */
  #integrity(): readonly string[] {
    try {
      const rows = this.#db.prepare("pragma integrity_check('fencepost_fence')").all();
      return rows.map((row) => String(Object.values(row as object)[0])).filter((text) => text !== 'ok');
    } catch (error) {
      if (isCorrupt(error)) return [driverMessage(error)];
      throw error;
    }
  }

  #requireFenceTable(): void {
    const shape = this.#shape();
    if (shape === 'none') throw new ResourceError('NOT_MIGRATED', `${this.#file}: ${NOT_MIGRATED.message}`);
    if (shape === 'strange') throw new ResourceError('REFUSED', `${this.#file}: ${WRONG_TABLE.message}`);
  }

  /** Runs `change` in a transaction that holds the file's write lock from the start. */
  #transaction<T>(change: () => T): T {
    this.#db.exec('begin immediate');
    try {
      const value = change();
      this.#db.exec('commit');
      return value;
    } catch (error) {
      // Best effort: SQLite may already have rolled back, and closing the connection also does.
      try {
        this.#db.exec('rollback');
      } catch {
        // The original error is more useful.
      }
      throw error;
    }
  }

  /** Adapts a synchronous driver call to `FenceStore`, whose methods are asynchronous and throw `ResourceError`. */
  async #wrapErrors<T>(operation: () => T): Promise<T> {
    try {
      return await Promise.resolve(operation());
    } catch (error) {
      if (error instanceof ResourceError) throw error;
      throw failure('REFUSED', this.#file, error);
    }
  }
}

const NOT_MIGRATED = fault(
  'not-migrated',
  'fencepost_fence',
  'this file has no fence table: run fencepost fence migrate, or open the file once with the guard',
);

const WRONG_TABLE = fault(
  'fence-table',
  'fencepost_fence',
  'a table with this name exists but is not the fence table: rename it, then run fencepost fence migrate',
);

const NO_LIMIT = note(
  'no-limit',
  'write lock',
  'SQLite cannot limit how long it is held: a process that is paused inside a transaction blocks all writers',
);

function fenceOf(row: unknown): StoredFence {
  const { domain, token, issuer, incarnation } = row as Record<'domain' | 'token' | 'issuer' | 'incarnation', string>;
  return { domain, token: BigInt(token), issuer, incarnation, raisedAt: undefined };
}

function isCorrupt(error: unknown): boolean {
  const errcode = isError(error) && 'errcode' in error ? error.errcode : undefined;
  // The lowest byte of an extended result code is the primary code.
  return typeof errcode === 'number' && (errcode & 0xff) === SQLITE_CORRUPT;
}
