/**
 * The writer of the generated encoders. That of protobufjs allocates an object for each field, and costs several times
 * as much. It also wraps a number that is out of range, which this one treats as a bug.
 */
import { violation } from '../../base/assert.js';
import { encodeUtf8, isCleanString } from '../../base/utf8.js';

/** The protobuf wire types that Fencepost's messages use. */
const VARINT = 0;
export const LENGTH_DELIMITED = 2;

/** The maximum size of a varint for a number up to 2^53 − 1. */
export const MAX_SAFE_VARINT_BYTES = 8;
/** The maximum size of a tag and the varint after it. */
const MAX_HEAD_BYTES = 15;
/** Messages share buffers of this size, because allocating one per message costs more than encoding it. */
const BUFFER_BYTES = 16 * 1024;

/** Writes messages one after another. */
export class FieldWriter {
  #bytes: Uint8Array;
  /** The offset of the current message. */
  #start = 0;
  #at = 0;

  constructor(firstBufferBytes = BUFFER_BYTES) {
    this.#bytes = new Uint8Array(firstBufferBytes);
  }

  /** The size of the current message so far, in bytes. */
  get length(): number {
    return this.#at - this.#start;
  }

  /** Starts a message, and discards the bytes of an unfinished one. */
  clear(): void {
    this.#at = this.#start;
  }

  /** Writes an integer from 0 to 2^32 − 1. `name` is the field's name in the assertion. */
  uint32(field: number, value: number, name: string): void {
    if (value >>> 0 !== value) throw violation`${name} is ${value}; it must be an integer from 0 to 2^32 - 1`;
    this.#integer(field, value);
  }

  /** Writes an integer from 0 to 2^53 − 1. */
  uint64(field: number, value: number, name: string): void {
    if (!Number.isSafeInteger(value) || value < 0)
      throw violation`${name} is ${value}; it must be an integer from 0 to 2^53 - 1`;
    this.#integer(field, value);
  }

  /** Writes a signed integer of 32 bits. */
  int32(field: number, value: number, name: string): void {
    if ((value | 0) !== value) throw violation`${name} is ${value}; it must be an integer of 32 bits`;
    this.int64(field, value, name);
  }

  /** Writes a signed integer of 64 bits. */
  int64(field: number, value: number | bigint, name: string): void {
    if (value >= 0 && value <= Number.MAX_SAFE_INTEGER) {
      this.uint64(field, Number(value), name);
      return;
    }
    this.#reserve(MAX_HEAD_BYTES);
    this.#tag(field, VARINT);
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest >= 0x80n; rest >>= 7n) this.#bytes[this.#at++] = Number(rest & 0x7fn) | 0x80;
    this.#bytes[this.#at++] = Number(rest);
  }

  /** Writes a boolean. */
  bool(field: number, value: boolean): void {
    this.#integer(field, value ? 1 : 0);
  }

  /** Writes an enum value, given as one of `labels` or as a number. */
  label(field: number, value: string | number, labels: readonly (string | undefined)[]): void {
    if (typeof value === 'number') this.int32(field, value, 'an enum value');
    else this.uint32(field, labels.indexOf(value), value);
  }

  /** Writes bytes or an encoded message. */
  bytes(field: number, value: Uint8Array): void {
    this.#reserve(MAX_HEAD_BYTES + value.length);
    this.#tag(field, LENGTH_DELIMITED);
    this.#varint(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes a string, and asserts that it has no lone surrogate or U+FFFD. An internal decoder would reject those. */
  cleanString(field: number, text: string, name: string): void {
    if (!this.string(field, text) && !isCleanString(text)) throw violation`${name} is not a well-formed string`;
  }

  /** Writes a string, and returns whether it is ASCII. A lone surrogate becomes U+FFFD. */
  string(field: number, text: string): boolean {
    const { length } = text;
    this.#reserve(MAX_HEAD_BYTES + length);
    const start = this.#at;
    this.#tag(field, LENGTH_DELIMITED);
    this.#varint(length);
    const bytes = this.#bytes;
    let at = this.#at;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) {
        // A non-ASCII string has more bytes than code units, so the length prefix is wrong. This case is rare.
        this.#at = start;
        this.bytes(field, encodeUtf8(text));
        return false;
      }
      bytes[at++] = unit;
    }
    this.#at = at;
    return true;
  }

  /** Starts a nested message. Returns the offset to pass to {@link end} after its fields are written. */
  begin(field: number): number {
    this.#reserve(MAX_HEAD_BYTES);
    this.#tag(field, LENGTH_DELIMITED);
    // One byte is enough for most lengths. `end` moves the contents if the length needs more.
    return this.#at++ - this.#start;
  }

  /** Ends the nested message for which {@link begin} returned `begun`. */
  end(begun: number): void {
    this.#reserve(MAX_SAFE_VARINT_BYTES);
    const start = this.#start + begun + 1;
    const end = this.#at;
    const length = end - start;
    this.#at = start - 1;
    if (length >= 0x80) {
      let more = 0;
      for (let rest = length; rest >= 0x80; rest = Math.floor(rest / 0x80)) more++;
      this.#bytes.copyWithin(start + more, start, end);
    }
    this.#varint(length);
    this.#at += length;
  }

  /** Returns the finished message. Its bytes are never overwritten, because the next message starts after them. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return taken;
  }

  /** Returns a copy of the current message, which does not keep the writer's larger buffer alive. */
  copy(): Buffer {
    return Buffer.from(this.#bytes.subarray(this.#start, this.#at));
  }

  #integer(field: number, value: number): void {
    this.#reserve(MAX_HEAD_BYTES);
    this.#tag(field, VARINT);
    this.#varint(value);
  }

  #tag(field: number, type: number): void {
    this.#varint(field * 8 + type);
  }

  /** Most varints have one byte. This method and `#reserve` are small enough for V8 to inline them. */
  #varint(value: number): void {
    if (value < 0x80) this.#bytes[this.#at++] = value;
    else this.#longVarint(value);
  }

  #longVarint(value: number): void {
    const bytes = this.#bytes;
    let at = this.#at;
    let rest = value | 0;
    if (value >= 2 ** 28) {
      // Bit operations see only 32 bits, so the low 28 bits are written first. At most 25 remain.
      for (let shift = 0; shift < 28; shift += 7) bytes[at++] = ((rest >>> shift) & 0x7f) | 0x80;
      rest = (value / 2 ** 28) | 0;
    }
    for (; rest >= 0x80; rest >>>= 7) bytes[at++] = (rest & 0x7f) | 0x80;
    bytes[at++] = rest;
    this.#at = at;
  }

  #reserve(more: number): void {
    if (this.#at + more > this.#bytes.length) this.#grow(more);
  }

  #grow(more: number): void {
    const written = this.#bytes.subarray(this.#start, this.#at);
    this.#bytes = new Uint8Array(Math.max(BUFFER_BYTES, 2 * (written.length + more)));
    this.#bytes.set(written);
    this.#start = 0;
    this.#at = written.length;
  }
}
