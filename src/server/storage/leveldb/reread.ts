/** Verifies the files of a database that LevelDB has open, and is therefore appending to and deleting. */
import { join } from 'node:path';
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import type { Pacer } from '../database.js';
import type { Files } from '../../../base/os/files.js';
import { fileName, liveLogs, Manifest } from './manifest.js';
import { intactPrefix, recordsFrom } from './record-file.js';
import { checkTable } from './table-file.js';
import { lastUnbrokenWrite, writesInTable } from './write-numbers.js';

type Read = (name: string) => Promise<Uint8Array | undefined>;

/** Throws {@link CorruptBytes} if a live file is damaged or missing, or if the files lack a write up to `syncedWrite`. */
export async function rereadDatabaseFiles(
  location: string,
  files: Files,
  pacer: Pacer,
  syncedWrite: number,
): Promise<void> {
  const read: Read = (name) => files.reread(join(location, name), pacer.pace);
  const version = await readManifest(read, pacer);
  const logs = liveLogs(version, (await files.list(location)) ?? []);
  const absent: string[] = [];
  const logged: Uint8Array[][] = [];
  // The logs come first, because LevelDB soon deletes them.
  for (const name of new Set([fileName(version.firstLog, 'log'), ...logs])) {
    const batches: Uint8Array[] = [];
    logged.push(batches);
    const bytes = await checkedRecords(name, read, pacer, (batch) => batches.push(batch));
    if (bytes === undefined) absent.push(name);
  }
  const inTables: number[] = [];
  for (const [number, size] of version.tables) {
    const name = fileName(number, 'ldb');
    const bytes = await read(name);
    if (bytes === undefined) {
      absent.push(name);
      continue;
    }
    for (const blockBytes of checkTable(bytes, size, name)) await pacer.pace(blockBytes);
    inTables.push(...writesInTable(bytes, name));
  }
  if (absent.length > 0) {
    // LevelDB deletes a file only after it has unlisted it. Its writes are then in a table that the next scrub reads.
    const lost = (await readManifest(read, pacer)).listedFiles.find((name) => absent.includes(name));
    if (lost !== undefined) throw new CorruptBytes(lost, 'is missing');
    return;
  }
  // A log that is zeroed or cut off looks like one that ends there.
  const last = lastUnbrokenWrite(inTables, logged);
  if (last < syncedWrite)
    throw new CorruptBytes('the write-ahead log', `ends with write ${last}, but write ${syncedWrite} was synced`);
}

async function readManifest(read: Read, pacer: Pacer): Promise<Manifest> {
  const current = await read('CURRENT');
  if (current === undefined) throw new CorruptBytes('CURRENT', 'is missing');
  const version = new Manifest(current);
  const edits = await checkedRecords(version.name, read, pacer);
  if (edits === undefined) throw new CorruptBytes('CURRENT', `names ${version.name}, which does not exist`);
  version.read(edits);
  return version;
}

/**
 * Returns the intact records of a file, or undefined if it is gone. A record that is being appended looks damaged too, so
 * only one that is still unreadable after the writes in flight counts.
 */
async function checkedRecords(
  name: string,
  read: Read,
  pacer: Pacer,
  visit?: (record: Uint8Array) => void,
): Promise<Uint8Array | undefined> {
  const bytes = await read(name);
  if (bytes === undefined) return undefined;
  const length = await pacedIntactLength(bytes, name, pacer, visit);
  if (length < bytes.length) {
    await pacer.awaitWrites();
    const later = await read(name);
    if (later === undefined) return undefined;
    const { problem } = intactPrefix(later, name, length, 1);
    if (problem !== undefined) throw problem;
  }
  return bytes.subarray(0, length);
}

async function pacedIntactLength(
  bytes: Uint8Array,
  name: string,
  { pace }: Pacer,
  visit?: (record: Uint8Array) => void,
): Promise<number> {
  let length = 0;
  try {
    for (const { record, end } of recordsFrom(bytes, 0, name)) {
      visit?.(record);
      await pace(end - length);
      length = end;
    }
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
  }
  return length;
}
