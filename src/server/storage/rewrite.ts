/**
 * Writes the database of a running node again from its memory. The old database keeps taking the node's writes, so the
 * node stays a full voter. The new one is built beside it, repeats those writes, and then takes its place.
 *
 * The new database has the same write number and the same chain values as the old one, so MARK describes both. Whichever
 * of the two a crash leaves in place has everything that the node has acknowledged.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { AssertionFailed } from '../../base/assert.js';
import { sameDigest } from '../../base/digest.js';
import type { Entry } from '../../core/raft/types.js';
import type { StoreContents } from '../../core/replica/types.js';
import { encodeStateRecord, recordKey } from '../../wire/record/state.js';
import type { Database, Operation } from './database.js';
import { DATABASE, NEW_DATABASE, OLD_DATABASE } from './directory.js';
import { type DiskState, markAt, type OpenDirectory } from './disk-state.js';
import { undefinedIfMissing } from '../../base/os/files.js';
import { GENESIS_KEY, POINTER_KEY, tableKeys } from './format/keys.js';
import { encodePointer, sealGenesis } from './format/records.js';
import { LogIndex } from './log-index.js';
import { SLICE_BYTES, type SlicePacer } from './pacer.js';
import { claimDirectory } from './predecessor.js';
import { type DataJob, performDataJob, type WriteQueue } from './queue.js';
import { writeRepairs } from './repairs-file.js';
import { TableSum } from './table-sum.js';
import { appendBlock } from './write-log.js';
import { performSnapshotSave } from './write-table.js';

/** The new database is synced after this many bytes. Larger syncs would delay those of the old one. */
const SYNC_BYTES = 1024 * 1024;
/** The node's writes wait while the last of them are repeated. Each round leaves fewer for that moment. */
const CATCH_UP_ROUNDS = 3;

const NO_MARK: DiskState['mark'] = {
  write: () => Promise.resolve(),
  lower: () => Promise.resolve(),
  recreate: () => Promise.resolve(),
  close: () => Promise.resolve(),
};

/**
 * The node's memory differs from what it has written. Such a node must neither grant leases nor send its state to others, so
 * it exits. Its next start loads the old database, or asks the peers for a repair if that is damaged.
 */
export class FaultyMemory extends AssertionFailed {
  constructor(part: 'state' | 'log') {
    super(`the ${part} in this node's memory differs from the one that it has written: check the host's memory`);
  }
}

/**
 * Replaces the database of `disk` with `contents`, which must describe the writes that `queue` has got so far. If it
 * rejects, either one of the two databases is in use, or `queue` has reported a failure.
 */
export async function rewrite(
  directory: OpenDirectory,
  disk: DiskState,
  queue: WriteQueue,
  contents: StoreContents,
  pacer: SlicePacer,
): Promise<void> {
  const { path, ports } = directory;
  const backlog: DataJob[] = [];
  const { start, checkRecords } = await queue.between(() => {
    queue.copyJobsTo(backlog);
    return { start: startingPoint(disk, contents), checkRecords: recordsCheck(disk.table.sum, contents) };
  });
  let database: Database | undefined;
  let isClaimed = false;
  try {
    await claimDirectory(directory, start.table.snapshot.configuration);
    isClaimed = true;
    await removeSpareDatabases(directory);
    database = await ports.databases.create(join(path, NEW_DATABASE));
    const copy = new Copy(start, database, pacer);
    await copy.writeContents(contents);
    checkRecords(copy.disk.table.sum);
    for (let round = 0; round < CATCH_UP_ROUNDS; round++) await copy.repeat(backlog.splice(0));
    // This makes the name of the new database durable.
    await ports.files.syncDirectory(path);
    await queue.between(async () => {
      await copy.repeat(backlog.splice(0));
      if (!isDeepStrictEqual(markAt(copy.disk, copy.disk.log.last), markAt(disk, disk.log.last)))
        throw new FaultyMemory('log');
      await database?.close();
      database = undefined;
      await switchDatabases(directory, disk, copy.disk).catch((error: unknown) => {
        queue.fail(error);
        throw error;
      });
      for (const prefix of copy.unusedPrefixes) queue.sweep(prefix);
    });
    await writeRepairs(ports.files, path, contents.repairs);
  } catch (error) {
    if (error instanceof FaultyMemory) queue.fail(error);
    throw error;
  } finally {
    queue.copyJobsTo(undefined);
    await database?.close();
    if (isClaimed && !queue.hasFailed) await removeSpareDatabases(directory);
  }
}

/** Deletes what a rewrite has left beside the database in use. */
export async function removeSpareDatabases({ path, ports: { files } }: OpenDirectory): Promise<void> {
  const names = (await files.list(path)) ?? [];
  for (const name of [OLD_DATABASE, NEW_DATABASE]) if (names.includes(name)) await files.remove(join(path, name));
}

/** Returns the state of a database that has the positions of `disk`, but no entries and no records yet. */
function startingPoint(disk: DiskState, { compactionIndex }: StoreContents): Omit<DiskState, 'database'> {
  // The disk and the memory compact their logs at different moments.
  const compactionPoint = disk.log.at(compactionIndex) ?? disk.log.compactionPoint;
  return {
    ...disk,
    mark: NO_MARK,
    log: new LogIndex(compactionPoint),
    table: { ...disk.table, sum: new TableSum() },
    staging: undefined,
  };
}

/**
 * Returns a check that a new table has the records that `written` has now. Faulty memory can cause both a finding and a wrong
 * token, which the rewrite would make permanent.
 */
function recordsCheck(written: TableSum, { records }: StoreContents): (copied: TableSum) => void {
  // The disk keeps the oldest batch of finished requests whole, while the memory evicts them one by one.
  const [first] = records;
  const exempt = first?.type === 'finished' ? recordKey(first) : undefined;
  const expected = written.sumWithout(exempt);
  return (copied) => {
    if (!sameDigest(copied.sumWithout(exempt), expected)) throw new FaultyMemory('state');
  };
}

/** No write runs meanwhile. `databaseIn` of `directory.ts` finds the right database after a crash at any step. */
async function switchDatabases({ path, ports }: OpenDirectory, disk: DiskState, copy: DiskState): Promise<void> {
  const { files, databases } = ports;
  const location = join(path, DATABASE);
  await disk.database.close();
  await files.syncDirectory(join(path, NEW_DATABASE));
  // The old database may have been deleted.
  await files.rename(location, join(path, OLD_DATABASE)).catch(undefinedIfMissing);
  await files.syncDirectory(path);
  await files.rename(join(path, NEW_DATABASE), location);
  await files.syncDirectory(path);
  Object.assign(disk, copy, { database: await databases.reopen(location), mark: disk.mark });
  await disk.mark.recreate(markAt(disk, disk.log.last));
}

/** The new database. It collects the batches of many writes, so that it needs fewer syncs than the old one and catches up. */
class Copy {
  readonly disk: DiskState;
  /** The tables that the repeated writes have made obsolete. */
  readonly unusedPrefixes: number[] = [];
  readonly #database: Database;
  readonly #pacer: SlicePacer;
  #collected: Operation[] = [];
  #collectedBytes = 0;

  constructor(start: Omit<DiskState, 'database'>, database: Database, pacer: SlicePacer) {
    this.#database = database;
    this.#pacer = pacer;
    const batch = (operations: Operation[]): Promise<void> => this.#collect(operations);
    this.disk = { ...start, database: { ...database, batch } };
  }

  async writeContents({ summary, records, entries }: StoreContents): Promise<void> {
    const { disk } = this;
    const { prefix, sum, snapshot } = disk.table;
    const keyOf = tableKeys(prefix);
    for (const record of records) {
      const { key, value } = encodeStateRecord(record);
      sum.put(key, value);
      await this.#collect([{ type: 'put', key: keyOf(key), value }]);
    }
    const retained = entries.filter(({ index }) => index > disk.log.compactionPoint.index);
    for (const block of blocksOf(retained)) await this.#collect([appendBlock(disk, block)]);
    await this.#collect([
      { type: 'put', key: GENESIS_KEY, value: sealGenesis(disk.genesis) },
      { type: 'put', key: POINTER_KEY, value: encodePointer(prefix) },
    ]);
    // An empty snapshot writes the meta record and the hard state. It repeats the old database's last write number.
    disk.write--;
    await performSnapshotSave(disk, { snapshot, summary, put: [], remove: [], keepFrom: 0 });
    await this.#sync();
  }

  async repeat(jobs: readonly DataJob[]): Promise<void> {
    for (const job of jobs) {
      const unused = await performDataJob(this.disk, job);
      if (unused !== undefined) this.unusedPrefixes.push(unused);
    }
    await this.#sync();
  }

  async #collect(operations: readonly Operation[]): Promise<void> {
    let bytes = 0;
    for (const operation of operations) {
      this.#collected.push(operation);
      bytes += operation.key.length + (operation.type === 'put' ? operation.value.length : 0);
    }
    this.#collectedBytes += bytes;
    if (this.#collectedBytes >= SYNC_BYTES) await this.#sync();
    await this.#pacer.pace(bytes);
  }

  async #sync(): Promise<void> {
    const operations = this.#collected;
    this.#collected = [];
    this.#collectedBytes = 0;
    if (operations.length > 0) await this.#database.batch(operations, { sync: true });
  }
}

/** The log is compacted by whole blocks, so they must stay small. */
function* blocksOf(entries: readonly Entry[]): Iterable<readonly Entry[]> {
  let block: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    block.push(entry);
    bytes += entry.payload.length;
    if (bytes < SLICE_BYTES) continue;
    yield block;
    block = [];
    bytes = 0;
  }
  if (block.length > 0) yield block;
}
