/**
 * A sealed record is the disk format of small values: a kind byte, a format byte, the fields, and a CRC-32C of all
 * preceding bytes. Numbers are big-endian, as in keys. Strings and byte arrays have a length prefix.
 */
import { crc32c } from '../../../base/digest.js';
import { plain } from '../../../base/plain-bytes.js';
import { encodeUtf8 } from '../../../base/utf8.js';
import { checkFormatVersion, CorruptBytes } from '../../../wire/codec/corrupt.js';

const TWO_32 = 2 ** 32;
const CHECKSUM_BYTES = 4;
const decoder = new TextDecoder('utf-8', { fatal: true });

const POOL_BYTES = 8 * 1024;
/** No byte of the pool is handed out twice. A full pool is replaced. */
let pool = new ArrayBuffer(POOL_BYTES);
let poolUsed = 0;

/** Writes `value`, a safe integer ≥ 0, as 8 bytes. */
export function setUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / TWO_32));
  view.setUint32(at + 4, value >>> 0);
}

/** Reads 8 bytes as a safe integer. Throws {@link CorruptBytes}, naming `what`, for a larger value. */
export function getUint64(view: DataView, at: number, what: string): number {
  const value = view.getUint32(at) * TWO_32 + view.getUint32(at + 4);
  if (!Number.isSafeInteger(value)) throw new CorruptBytes(what, 'a number is above 2^53 - 1');
  return value;
}

/** A view over exactly the bytes of `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns `length` zero bytes. Small arrays share a buffer, which is cheaper than allocating one for each. */
export function pooledBytes(length: number): Uint8Array {
  if (length > POOL_BYTES / 2) return new Uint8Array(length);
  if (length > POOL_BYTES - poolUsed) {
    pool = new ArrayBuffer(POOL_BYTES);
    poolUsed = 0;
  }
  poolUsed += length;
  return new Uint8Array(pool, poolUsed - length, length);
}

/** Collects the fields of one sealed record. */
export class RecordWriter {
  #bytes = pooledBytes(256);
  #view = viewOf(this.#bytes);
  #length = 0;

  /** `kind` identifies the record type, and `format` is the version of that type. */
  constructor(kind: number, format: number) {
    this.uint8(kind).uint8(format);
  }

  /** One byte. */
  uint8(value: number): this {
    const at = this.#take(1);
    this.#view.setUint8(at, value);
    return this;
  }

  /** Four bytes. */
  uint32(value: number): this {
    const at = this.#take(4);
    this.#view.setUint32(at, value);
    return this;
  }

  /** Eight bytes; a safe integer ≥ 0. */
  uint64(value: number): this {
    const at = this.#take(8);
    setUint64(this.#view, at, value);
    return this;
  }

  /** Length and bytes. */
  bytes(value: Uint8Array): this {
    this.uint32(value.length);
    const at = this.#take(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  /** Length and UTF-8 bytes. */
  text(value: string): this {
    return this.bytes(encodeUtf8(value));
  }

  /** Appends the checksum and returns the record. */
  seal(): Uint8Array {
    this.uint32(crc32c(this.#bytes, 0, 0, this.#length));
    return this.#bytes.subarray(0, this.#length);
  }

  /** Reserves `count` bytes and returns their offset. It may replace `#bytes` and `#view`, so call it first. */
  #take(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      const larger = pooledBytes(Math.max(this.#length, this.#bytes.length * 2));
      larger.set(this.#bytes);
      this.#bytes = larger;
      this.#view = viewOf(larger);
    }
    return at;
  }
}

/** Verifies the checksum of a sealed record, and then reads its fields in the order in which they were written. */
export class RecordReader {
  /** The format version of this record. */
  readonly format: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #what: string;
  readonly #end: number;
  #at = 0;

  /** Throws {@link CorruptBytes}, naming `what`, unless `bytes` is an intact record of this `kind` and `format`. */
  constructor(bytes: Uint8Array, kind: number, format: number, what: string) {
    this.#bytes = plain(bytes);
    this.#view = viewOf(bytes);
    this.#what = what;
    this.#end = bytes.length - CHECKSUM_BYTES;
    if (this.#end < 2) throw new CorruptBytes(what, `is too short (${bytes.length} bytes)`);
    if (this.#view.getUint32(this.#end) !== crc32c(bytes.subarray(0, this.#end))) {
      throw new CorruptBytes(what, 'the checksum is wrong');
    }
    const [foundKind, foundFormat] = [this.uint8(), this.uint8()];
    if (foundKind !== kind) throw new CorruptBytes(what, `is a record of kind ${foundKind}, not ${kind}`);
    checkFormatVersion(what, foundFormat, format);
    this.format = foundFormat;
  }

  /** One byte. */
  uint8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  /** Four bytes. */
  uint32(): number {
    return this.#view.getUint32(this.#take(4));
  }

  /** Eight bytes. */
  uint64(): number {
    return getUint64(this.#view, this.#take(8), this.#what);
  }

  /** Length and bytes. Returns a view into the record. */
  bytes(): Uint8Array {
    const length = this.uint32();
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Length and UTF-8 bytes. */
  text(): string {
    const bytes = this.bytes();
    try {
      return decoder.decode(bytes);
    } catch {
      throw new CorruptBytes(this.#what, 'a string is not valid UTF-8');
    }
  }

  /** Throws if unread bytes remain. */
  end(): void {
    if (this.#at !== this.#end) throw new CorruptBytes(this.#what, `has ${this.#end - this.#at} trailing bytes`);
  }

  #take(count: number): number {
    const at = this.#at;
    if (count > this.#end - at) throw new CorruptBytes(this.#what, 'is truncated');
    this.#at += count;
    return at;
  }
}
