/** Verifies the files of a database that LevelDB has open, and is therefore appending to and deleting. */
import { join } from 'node:path';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import type { Pacer } from '../database.js';
import type { Files } from '../files.js';
import { fileName, liveLogs, Manifest } from './manifest.js';
import { intactPrefix, recordsFrom } from './record-file.js';
import { checkTable } from './table-file.js';

/** Throws {@link CorruptBytes} if a live file is damaged. `lost-files.ts` notices the missing ones. */
export async function rereadDatabaseFiles(location: string, files: Files, pacer: Pacer): Promise<void> {
  const read = (name: string): Promise<Uint8Array | undefined> => files.reread(join(location, name), pacer.pace);
  const current = await read('CURRENT');
  if (current === undefined) return;
  const version = new Manifest(current);
  const edits = await checkedRecords(version.name, read, pacer);
  if (edits === undefined) throw new CorruptBytes('CURRENT', `names ${version.name}, which does not exist`);
  version.read(edits);
  // The logs come first, because LevelDB soon deletes them.
  for (const name of liveLogs(version, (await files.list(location)) ?? [])) await checkedRecords(name, read, pacer);
  for (const [number, size] of version.tables) {
    const name = fileName(number, 'ldb');
    const bytes = await read(name);
    if (bytes !== undefined) for (const blockBytes of checkTable(bytes, size, name)) await pacer.pace(blockBytes);
  }
}

/**
 * Returns the intact records of a file, or undefined if it is gone. A record that is being appended looks damaged too, so
 * only one that is still unreadable after the writes in flight counts.
 */
async function checkedRecords(
  name: string,
  read: (name: string) => Promise<Uint8Array | undefined>,
  pacer: Pacer,
): Promise<Uint8Array | undefined> {
  const bytes = await read(name);
  if (bytes === undefined) return undefined;
  const length = await pacedIntactLength(bytes, name, pacer);
  if (length < bytes.length) {
    await pacer.awaitWrites();
    const later = await read(name);
    if (later === undefined) return undefined;
    const { problem } = intactPrefix(later, name, length, 1);
    if (problem !== undefined) throw problem;
  }
  return bytes.subarray(0, length);
}

async function pacedIntactLength(bytes: Uint8Array, name: string, { pace }: Pacer): Promise<number> {
  let length = 0;
  try {
    for (const { end } of recordsFrom(bytes, 0, name)) {
      await pace(end - length);
      length = end;
    }
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
  }
  return length;
}
