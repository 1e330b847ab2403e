/**
 * Verifies the files of a database before LevelDB opens it. LevelDB reads tables without verifying their checksums, and
 * aborts the process on some damaged blocks. It also skips damaged parts of its write-ahead log and then deletes that
 * log, which destroys the evidence. See LevelDB's doc/impl.md for the formats.
 *
 * A power loss can leave any bytes after the last sync of a record file. Such a torn tail looks like damage, and only
 * MARK tells the two apart: a tail is torn if the writes before it include the one that MARK records.
 */
import { join } from 'node:path';
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import type { Files } from '../../../base/os/files.js';
import { fileName, liveLogs, Manifest } from './manifest.js';
import { intactPrefix } from './record-file.js';
import { checkTable } from './table-file.js';
import { lastUnbrokenWrite, writesInBatch, writesInTable } from './write-numbers.js';

/** A record file that must be cut off at `length` before LevelDB opens it. */
export interface TornFile {
  readonly name: string;
  readonly length: number;
}

/**
 * Returns the files that have a torn tail. `markedWrite` is the write number in MARK. Throws {@link CorruptBytes} if a
 * live file is missing or damaged.
 */
export async function checkDatabaseFiles(location: string, files: Files, markedWrite: number): Promise<TornFile[]> {
  const torn: TornFile[] = [];
  const problems: CorruptBytes[] = [];
  const intactPart = async (name: string): Promise<{ bytes: Uint8Array; records: readonly Uint8Array[] }> => {
    const bytes = await required(location, name, files);
    const { records, length, problem, isShort } = intactPrefix(bytes, name);
    if (problem !== undefined) problems.push(problem);
    // A short record stays, because another process may be appending it.
    if (problem !== undefined && isShort !== true) torn.push({ name, length });
    return { bytes: bytes.subarray(0, length), records };
  };
  const version = new Manifest(await required(location, 'CURRENT', files));
  version.read((await intactPart(version.name)).bytes);
  const newestInTables: number[] = [];
  for (const [number, size] of version.tables) {
    const name = fileName(number, 'ldb');
    const bytes = await required(location, name, files);
    Array.from(checkTable(bytes, size, name));
    newestInTables.push(...writesInTable(bytes, name));
  }
  const logs = liveLogs(version, (await files.list(location)) ?? []);
  if (logs.length === 0)
    throw new CorruptBytes('the write-ahead log', `is missing (no .log file numbered ${version.firstLog} or higher)`);
  const batches: (readonly Uint8Array[])[] = [];
  const beforeAnyLoss: (readonly Uint8Array[])[] = [];
  for (const name of logs) {
    const isUnbroken = problems.length === 0;
    const { records } = await intactPart(name);
    batches.push(records);
    if (isUnbroken) beforeAnyLoss.push(records);
  }
  const [problem] = problems;
  if (problem === undefined) return torn;
  // A rewritten database begins with the old one's write number, which may not be in a table yet.
  const known = newestInTables.length > 0 ? newestInTables : beforeAnyLoss.flat().flatMap(writesInBatch).slice(0, 1);
  if (lastUnbrokenWrite(known, batches) < markedWrite) throw problem;
  return torn;
}

async function required(location: string, name: string, files: Files): Promise<Uint8Array> {
  const bytes = await files.read(join(location, name));
  if (bytes === undefined) throw new CorruptBytes(name, 'is missing');
  return bytes;
}
