/** Reads LevelDB's table files without LevelDB. See LevelDB's doc/table_format.md. */
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import { viewOf } from '../format/sealed.js';
import { maskedCrc, VarintReader } from './record-file.js';

const FOOTER_BYTES = 48;
/** LevelDB's magic number, in file byte order. */
const MAGIC = '57fb808b247547db';
/** The type byte and checksum after each block. */
const TRAILER_BYTES = 5;
const UNCOMPRESSED = 0;
/** The sequence number and the type that follow each key. */
const KEY_SUFFIX_BYTES = 8;

/**
 * Verifies the size of a table and the checksums of all its blocks. It yields the size of each block, so that the caller
 * can pause. Throws {@link CorruptBytes}.
 */
export function* checkTable(bytes: Uint8Array, size: number, what: string): Iterable<number> {
  if (bytes.length !== size) throw new CorruptBytes(what, `has ${bytes.length} bytes instead of ${size}`);
  const footer = bytes.subarray(-FOOTER_BYTES);
  if (Buffer.from(footer.subarray(-8)).toString('hex') !== MAGIC) throw new CorruptBytes(what, 'is not a table file');
  const reader = new VarintReader(footer, what);
  // The footer points to the metaindex block and the index block, and those point to all others.
  for (let indexes = 0; indexes < 2; indexes++) {
    for (const [offset, length] of handlesIn(checkedBlock(bytes, reader.number(), reader.number(), what), what))
      yield checkedBlock(bytes, offset, length, what).length;
  }
}

/** Returns the first record of a verified table. It has the smallest key, and the newest value of that key. */
export function firstRecord(bytes: Uint8Array, what: string): readonly [key: Uint8Array, value: Uint8Array] {
  const [key, value] = nextEntry(new VarintReader(bytes, what));
  return [key.subarray(0, -KEY_SUFFIX_BYTES), value];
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
    const value = new VarintReader(nextEntry(reader)[1], what);
    yield [value.number(), value.number()];
  }
}

/** Reads one entry of a block. The key lacks the bytes that it shares with the previous key. */
function nextEntry(block: VarintReader): readonly [key: Uint8Array, value: Uint8Array] {
  block.number(); // the number of shared bytes
  const [keyBytes, valueBytes] = [block.number(), block.number()];
  return [block.take(keyBytes), block.take(valueBytes)];
}
