/** Opens LevelDB databases, and checks LevelDB's diagnostic log for reports of damage. */
import { truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClassicLevel } from 'classic-level';
import { isLevelError, wrapLevelError, withDirectoryErrors, type Database, type Databases } from '../database.js';
import type { Files } from '../../../base/os/files.js';
import { DirectoryRefused, REPLACE_MEMBER } from '../refused.js';
import loadLevel from './load-level.cjs';
import { rereadDatabaseFiles } from './reread.js';
import { checkDatabaseFiles, type TornFile } from './verify.js';

type NodeLevel = ClassicLevel<Uint8Array, Uint8Array>;

/** In Node, `Level` is `ClassicLevel`. Its own types describe only the features that browsers share. */
const nodeLevel = loadLevel as () => typeof ClassicLevel;

const OPTIONS = { keyEncoding: 'view', valueEncoding: 'view', compression: false } as const;
/** One read of an iterator ends after this many bytes. The default of 16 KiB would wake LevelDB's thread for every 100 leases. */
const READ_BYTES = 128 * 1024;
/** A process that was just killed may hold the lock for a moment longer. */
const LOCK_TRIES = 20;
const LOCK_RETRY_MS = 100;
/** LevelDB logs one of these phrases when it skips damaged bytes, and then continues. */
const DAMAGE = /dropping \d+ bytes|ignoring error|Corruption: /i;

/** Databases on disk. */
export const levelDatabases: Databases = {
  async create(location) {
    const database: NodeLevel = new (nodeLevel())(location, { ...OPTIONS, errorIfExists: true });
    await database.open();
    return asDatabase(database);
  },
  async open(location, files, markedWrite) {
    await checkLevelLog(location, files);
    const torn = await withDirectoryErrors(location, () => checkFiles(location, files, markedWrite));
    // LevelDB would report a torn tail as damage. If a power loss undoes the cut, the next start repeats it.
    for (const { name, length } of torn) await truncate(join(location, name), length);
    const database = await openLevel(location);
    try {
      await checkLevelLog(location, files);
      return database;
    } catch (error) {
      await database.close();
      throw error;
    }
  },
  reopen: openLevel,
  async reread(location, files, pacer, syncedWrite) {
    await checkLevelLog(location, files);
    await rereadDatabaseFiles(location, files, pacer, syncedWrite);
  },
};

async function openLevel(location: string): Promise<Database> {
  for (let tries = 1; ; tries++) {
    const database: NodeLevel = new (nodeLevel())(location, { ...OPTIONS, createIfMissing: false });
    try {
      await database.open();
      return asDatabase(database);
    } catch (error) {
      const cause = Error.isError(error) ? error.cause : undefined;
      const locked = isLevelError(cause) && cause.code === 'LEVEL_LOCKED';
      if (locked && tries < LOCK_TRIES) {
        await sleep(LOCK_RETRY_MS);
        continue;
      }
      if (locked) {
        throw new DirectoryRefused(
          join(location, 'LOCK'),
          'another process has this data directory open',
          'Stop that process, or give this node its own directory; do not delete LOCK',
          { cause },
        );
      }
      throw wrapLevelError(location, cause ?? error);
    }
  }
}

/**
 * Adapts LevelDB to the port. A batch is built one operation at a time. The array form of `batch` copies, validates and
 * unpacks each operation, which costs about ten times as much event-loop time.
 */
function asDatabase(level: NodeLevel): Database {
  const database: Database = level;
  return {
    get: (key, options) => database.get(key, options),
    batch: async (operations, options) => {
      const batch = level.batch();
      for (const operation of operations) {
        if (operation.type === 'put') batch.put(operation.key, operation.value);
        else batch.del(operation.key);
      }
      await batch.write(options);
    },
    iterator: (selection) => {
      const options = { ...selection, highWaterMarkBytes: READ_BYTES };
      return database.iterator(options);
    },
    keys: (selection) => database.keys(selection),
    clear: (selection) => database.clear(selection),
    snapshot: () => database.snapshot(),
    close: () => database.close(),
  };
}

/**
 * Returns the torn files that LevelDB would not open quietly. The check runs again after a finding, because another process
 * that has the database open may replace files meanwhile.
 */
async function checkFiles(location: string, files: Files, markedWrite: number): Promise<TornFile[]> {
  const check = (): Promise<TornFile[]> => checkDatabaseFiles(location, files, markedWrite);
  const first = await check().catch(() => undefined);
  return first?.length === 0 ? first : check();
}

/**
 * Throws {@link DirectoryRefused} if LevelDB's diagnostic log of this run or the previous run reports skipped bytes. It
 * also runs before opening, because LevelDB deletes unreadable data and a second start would otherwise find no damage.
 */
async function checkLevelLog(location: string, files: Files): Promise<void> {
  for (const name of ['LOG', 'LOG.old']) {
    const bytes = await files.read(join(location, name));
    const line =
      bytes === undefined
        ? undefined
        : Buffer.from(bytes)
            .toString('latin1')
            .split('\n')
            .find((text) => DAMAGE.test(text));
    if (line !== undefined) {
      throw new DirectoryRefused(join(location, name), `LevelDB skipped damaged data: "${line}"`, REPLACE_MEMBER);
    }
  }
}
