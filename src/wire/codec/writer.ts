/**
 * A hand-written protobuf writer for hot paths, such as the messages that are encoded for every entry. Encoding an
 * object with `protobufjs` costs several times as much. A test checks that both produce the same bytes, so callers
 * write every field in number order, even if it is 0 or empty.
 */
import { encodeUtf8 } from '../../base/utf8.js';
import { LENGTH_DELIMITED, tagOf, VARINT } from './tags.js';

/** The maximum size of a varint for a number up to 2^53 − 1. */
const MAX_VARINT = 8;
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

  /** Writes an integer from 0 to 2^53 − 1. The caller checks the range with `numbers.ts`. */
  integer(field: number, value: number): void {
    this.#reserve(1 + MAX_VARINT);
    this.#tag(field, VARINT);
    this.#varint(value);
  }

  /** Writes a boolean. */
  flag(field: number, value: boolean): void {
    this.integer(field, value ? 1 : 0);
  }

  /** Writes bytes or an encoded message. */
  bytes(field: number, value: Uint8Array): void {
    this.#reserve(1 + MAX_VARINT + value.length);
    this.#tag(field, LENGTH_DELIMITED);
    this.#varint(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes a string, which must be well formed. Returns whether it is ASCII. */
  text(field: number, text: string): boolean {
    const { length } = text;
    this.#reserve(1 + MAX_VARINT + length);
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
    this.#reserve(2);
    this.#tag(field, LENGTH_DELIMITED);
    // One byte is enough for most lengths. `end` moves the contents if the length needs more.
    return this.#at++ - this.#start;
  }

  /** Ends the nested message for which {@link begin} returned `begun`. */
  end(begun: number): void {
    this.#reserve(MAX_VARINT);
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

  #tag(field: number, type: number): void {
    this.#bytes[this.#at++] = tagOf(field, type);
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
