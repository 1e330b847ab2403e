/**
 * Rereads an open store, to find the damage that would make the next start refuse it. LevelDB's files are verified
 * first, because LevelDB may abort the process if it reads a damaged block. Their contents are verified too, because a
 * compaction copies damaged bytes into a table with valid checksums.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { sameDigest } from '../../base/digest.js';
import { errorMessage } from '../../base/error-message.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { isUnreadable, type Pacer, required } from './database.js';
import { DATABASE, IDENTITY_FILE, MARK_FILE } from './directory.js';
import type { DiskState, OpenDirectory } from './disk-state.js';
import { decodeIdentity } from './format/identity.js';
import { GENESIS_KEY, HARD_KEY } from './format/keys.js';
import { decodeMarkFile } from './format/mark.js';
import { decodeHardState, unsealGenesis } from './format/records.js';
import { loadLog } from './load-log.js';
import { SLICE_BYTES } from './pacer.js';
import type { WriteQueue } from './queue.js';
import { TableReader } from './table-reader.js';

/** Throws an error for which `isDamage` holds if the store is damaged. Any other error says nothing about the store. */
export async function scrub(directory: OpenDirectory, disk: DiskState, queue: WriteQueue, pacer: Pacer): Promise<void> {
  try {
    await verify(directory, disk, queue, pacer);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    // A bad sector fails again, while other files can be read. No rewrite mends an outage, but each would count as a repair.
    if (!(await readsAnyFile(directory, pacer)))
      throw new Error(`the disk fails every read: ${errorMessage(error)}`, { cause: error });
    await verify(directory, disk, queue, pacer);
  }
}

async function readsAnyFile({ path, ports }: OpenDirectory, { pace }: Pacer): Promise<boolean> {
  const reads = [IDENTITY_FILE, MARK_FILE].map((name) => ports.files.reread(join(path, name), pace));
  return (await Promise.allSettled(reads)).some(({ status }) => status === 'fulfilled');
}

async function verify(directory: OpenDirectory, disk: DiskState, queue: WriteQueue, pacer: Pacer): Promise<void> {
  const { path, ports } = directory;
  const reread = async (name: string): Promise<Uint8Array> => {
    const bytes = await ports.files.reread(join(path, name), pacer.pace);
    if (bytes === undefined) throw new CorruptBytes(name, 'is missing');
    return bytes;
  };
  if (!isDeepStrictEqual(decodeIdentity(await reread(IDENTITY_FILE)), directory.identity))
    throw new CorruptBytes(IDENTITY_FILE, 'was overwritten with another identity');
  const mark = decodeMarkFile(await reread(MARK_FILE));
  if (mark.write > disk.write) throw new CorruptBytes(MARK_FILE, `records write ${mark.write}, which was never made`);
  await ports.databases.reread(join(path, DATABASE), ports.files, pacer, disk.write);
  const check = await queue.between(() => contentsCheck(disk, pacer));
  await check();
}

/** Takes a view of the database, and notes what it must contain. No write may be in flight. Returns the comparison. */
function contentsCheck(disk: DiskState, { pace }: Pacer): () => Promise<void> {
  const { database, write } = disk;
  const { count, sum } = disk.table.sum;
  const { compactionPoint, last } = disk.log;
  const view = database.snapshot();
  const table = new TableReader(database);

  const checkTable = async (): Promise<void> => {
    for (let chunk = await table.next(SLICE_BYTES); chunk !== undefined; chunk = await table.next(SLICE_BYTES))
      await pace(chunk.records.reduce((bytes, { key, value }) => bytes + key.length + value.length, 0));
    const meta = await table.meta();
    if (meta.count !== count || !sameDigest(meta.sum, sum))
      throw new CorruptBytes('the state table', 'lacks the latest snapshot');
  };

  return async () => {
    try {
      unsealGenesis(await required(database, GENESIS_KEY, 'the Genesis record', view));
      const hard = decodeHardState(await required(database, HARD_KEY, 'the hard-state record', view));
      if (hard.write !== write)
        throw new CorruptBytes('the hard-state record', `is from write ${hard.write} instead of ${write}`);
      const { index } = await loadLog(database, compactionPoint, { view, pace });
      if (index.last.index !== last.index || index.last.chain !== last.chain)
        throw new CorruptBytes('the log', `does not end with the entry that was written at ${last.index}`);
      await checkTable();
    } finally {
      await table.close();
      await view.close();
    }
  };
}
