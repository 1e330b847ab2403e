/**
 * Reads LevelDB's record files (the write-ahead log and MANIFEST) without LevelDB. A file consists of 32 KiB blocks.
 * Each record starts with checksum u32, length u16 and type u8, all little-endian. See LevelDB's doc/log_format.md.
 */
import { crc32c } from '../../base/digest.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { viewOf } from '../format/sealed.js';

/** The size of a block. */
export const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
const ZERO = 0;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

/** LevelDB's stored form of a CRC-32C. */
export function maskedCrc(bytes: Uint8Array, seed?: number): number {
  const crc = crc32c(bytes, seed);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/**
 * Returns the records of a file. Like LevelDB, it ignores a torn record at the end; the MARK check later detects
 * whether that record was acknowledged. Throws {@link CorruptBytes} for any other bytes that LevelDB would skip.
 */
export function readRecords(bytes: Uint8Array, what: string): readonly Uint8Array[] {
  return [...recordsFrom(bytes, 0, what)].map(({ record }) => record);
}

/**
 * Like {@link readRecords}, but yields each record with the offset of its end. `bytes` must begin with a block, and
 * `start` must be 0 or the end of a record.
 */
export function* recordsFrom(
  bytes: Uint8Array,
  start: number,
  what: string,
): Iterable<{ readonly record: Uint8Array; readonly end: number }> {
  const view = viewOf(bytes);
  let parts: Uint8Array[] = [];
  for (let block = 0; block < bytes.length; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, bytes.length);
    for (let at = Math.max(block, start); at + HEADER_BYTES <= end;) {
      const length = view.getUint16(at + 4, true);
      const type = view.getUint8(at + 6);
      const next = at + HEADER_BYTES + length;
      if (next > end) {
        if (end - block < BLOCK_BYTES) return;
        throw new CorruptBytes(what, `the record at ${at} is longer than its block`);
      }
      // The rest of the block is preallocated space.
      if (type === ZERO && length === 0) break;
      if (view.getUint32(at, true) !== maskedCrc(bytes.subarray(at + 6, next))) {
        throw new CorruptBytes(what, `the record at ${at} has a wrong checksum`);
      }
      const begins = type === FULL || type === FIRST;
      if (type < FULL || type > LAST || begins !== (parts.length === 0)) {
        throw new CorruptBytes(what, `the record at ${at} is a fragment out of sequence`);
      }
      parts.push(bytes.subarray(at + HEADER_BYTES, next));
      if (type === FULL || type === LAST) {
        yield { record: Buffer.concat(parts), end: next };
        parts = [];
      }
      at = next;
    }
  }
}

/** Reads LevelDB's variable-length integers and length-prefixed strings. */
export class VarintReader {
  readonly #bytes: Uint8Array;
  readonly #what: string;
  #at = 0;

  constructor(bytes: Uint8Array, what: string) {
    this.#bytes = bytes;
    this.#what = what;
  }

  /** Whether all bytes have been read. */
  get done(): boolean {
    return this.#at >= this.#bytes.length;
  }

  /** Reads a varint. LevelDB's numbers are below 2^56, and those used here are below 2^53. */
  number(): number {
    let value = 0;
    for (let factor = 1; factor <= 2 ** 56; factor *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) break;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new CorruptBytes(this.#what, 'a number is truncated');
  }

  /** Reads `length` bytes. */
  take(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new CorruptBytes(this.#what, 'a string is truncated');
    const taken = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return taken;
  }

  /** Reads a length-prefixed byte string. */
  string(): Uint8Array {
    return this.take(this.number());
  }
}
