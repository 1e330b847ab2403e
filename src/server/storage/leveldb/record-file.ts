/**
 * Reads LevelDB's record files (the write-ahead log and MANIFEST) without LevelDB. A file consists of 32 KiB blocks.
 * Each record starts with checksum u32, length u16 and type u8, all little-endian. See LevelDB's doc/log_format.md.
 */
import { crc32c } from '../../../base/digest.js';
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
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

/** The part of a file that precedes its first unreadable record. */
interface IntactPrefix {
  readonly records: readonly Uint8Array[];
  /** The offset at which the last of `records` ends. */
  readonly length: number;
  /** Says why the bytes after `length` cannot be read. It is undefined if there are none, or `limit` was reached. */
  readonly problem: CorruptBytes | undefined;
  /** Whether the file merely ends within a record, as it does during an append. LevelDB ignores such a record. */
  readonly isShort?: boolean;
}

/** Reads up to `limit` records from the offset `start`, which must be 0 or the end of a record. */
export function intactPrefix(bytes: Uint8Array, what: string, start = 0, limit = Infinity): IntactPrefix {
  const records: Uint8Array[] = [];
  let length = start;
  try {
    for (const { record, end } of recordsFrom(bytes, start, what)) {
      length = end;
      if (records.push(record) === limit) return { records, length, problem: undefined };
    }
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
    return { records, length, problem: error };
  }
  if (isZeros(bytes.subarray(length))) return { records, length, problem: undefined };
  return { records, length, problem: new CorruptBytes(what, `the record at ${length} is incomplete`), isShort: true };
}

/**
 * Yields each record with the offset of its end. `bytes` must begin with a block, and `start` must be 0 or the end of a
 * record. The records end at an incomplete one, or at zeros. Throws {@link CorruptBytes} for any other unreadable bytes.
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
      if (type === ZERO && length === 0) {
        // LevelDB ignores zeros after a whole record, but reports them as damage after a fragment.
        if (parts.length === 0 && isZeros(bytes.subarray(at))) return;
        throw new CorruptBytes(what, `has a hole at ${at}`);
      }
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

function isZeros(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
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
