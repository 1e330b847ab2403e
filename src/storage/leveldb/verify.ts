/**
 * Verifies the files of a database before LevelDB opens it. LevelDB reads tables without verifying their checksums, and
 * aborts the process on some damaged blocks. It also skips damaged parts of its write-ahead log and then deletes that
 * log, which destroys the evidence. See LevelDB's doc/impl.md and doc/table_format.md for the formats.
 */
import { join } from 'node:path';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import type { Files } from '../files.js';
import { viewOf } from '../format/sealed.js';
import { fileName, Manifest } from './manifest.js';
import { maskedCrc, readRecords, VarintReader } from './record-file.js';

const FOOTER_BYTES = 48;
/** LevelDB's magic number, in file byte order. */
const MAGIC = '57fb808b247547db';
/** The type byte and checksum after each block. */
const TRAILER_BYTES = 5;
const UNCOMPRESSED = 0;

/** Throws {@link CorruptBytes} if a live file is missing or has a wrong checksum. */
export async function checkDatabaseFiles(location: string, files: Files): Promise<void> {
  const version = new Manifest(await required(location, 'CURRENT', files));
  version.read(await required(location, version.name, files));
  for (const [number, size] of version.tables) {
    const name = fileName(number, 'ldb');
    const bytes = await required(location, name, files);
    if (bytes.length !== size) throw new CorruptBytes(name, `has ${bytes.length} bytes instead of ${size}`);
    checkTable(bytes, name);
  }
  const names = (await files.list(location)) ?? [];
  const logs = names.filter((name) => name.endsWith('.log') && Number.parseInt(name, 10) >= version.firstLog);
  if (logs.length === 0)
    throw new CorruptBytes('the write-ahead log', `is missing (no .log file numbered ${version.firstLog} or higher)`);
  for (const name of logs) readRecords(await required(location, name, files), name);
}

/** Verifies the checksums of the metaindex block, the index block and every block that they reference. */
function checkTable(bytes: Uint8Array, what: string): void {
  const footer = bytes.subarray(-FOOTER_BYTES);
  if (Buffer.from(footer.subarray(-8)).toString('hex') !== MAGIC) throw new CorruptBytes(what, 'is not a table file');
  const reader = new VarintReader(footer, what);
  for (let indexes = 0; indexes < 2; indexes++) {
    for (const [offset, size] of handlesIn(checkedBlock(bytes, reader.number(), reader.number(), what), what)) {
      checkedBlock(bytes, offset, size, what);
    }
  }
}

function checkedBlock(bytes: Uint8Array, offset: number, size: number, what: string): Uint8Array {
  const end = offset + size;
  if (end + TRAILER_BYTES > bytes.length) throw new CorruptBytes(what, `the block at ${offset} ends beyond the file`);
  if (viewOf(bytes).getUint32(end + 1, true) !== maskedCrc(bytes.subarray(offset, end + 1))) {
    throw new CorruptBytes(what, `the block at ${offset} has a wrong checksum`);
  }
  if (bytes[end] !== UNCOMPRESSED) throw new CorruptBytes(what, `the block at ${offset} is compressed`);
  return bytes.subarray(offset, end);
}

/** Yields the offset and size of each block that an index block references. */
function* handlesIn(block: Uint8Array, what: string): Iterable<readonly [offset: number, size: number]> {
  const restarts = block.length < 4 ? Infinity : viewOf(block).getUint32(block.length - 4, true);
  const end = block.length - 4 * (1 + restarts);
  if (end < 0) throw new CorruptBytes(what, 'an index block is too short');
  const reader = new VarintReader(block.subarray(0, end), what);
  while (!reader.done) {
    reader.number(); // bytes shared with the previous key
    const [keyBytes, valueBytes] = [reader.number(), reader.number()];
    reader.take(keyBytes);
    const value = new VarintReader(reader.take(valueBytes), what);
    yield [value.number(), value.number()];
  }
}

async function required(location: string, name: string, files: Files): Promise<Uint8Array> {
  const bytes = await files.read(join(location, name));
  if (bytes === undefined) throw new CorruptBytes(name, 'is missing');
  return bytes;
}
