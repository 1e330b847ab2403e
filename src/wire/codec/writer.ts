/**
 * Writes messages of `proto/fencepost/internal/v1` without a table of their fields, for the few that are written for every
 * entry: what `protobufjs` makes of an object of fields costs several times as much. Byte for byte the same, as a test
 * shows: fields in the order of their numbers, and each of them, also where it is 0 or empty.
 */
import { encodeUtf8 } from '../../base/utf8.js';

const VARINT = 0;
const BYTES = 2;

/** At most so many bytes has a varint of a number up to 2^53 − 1. */
const MAX_VARINT = 8;
/** Messages share memory in pieces of this size: one of its own for each costs more than the bytes in it. */
const PIECE_BYTES = 16 * 1024;

/** Writes one message after the other. */
export class FieldWriter {
  #bytes = new Uint8Array(PIECE_BYTES);
  /** Where the message under way begins. */
  #start = 0;
  #at = 0;

  /** Begins a message; what was written of one that failed is gone. */
  clear(): void {
    this.#at = this.#start;
  }

  /** An integer from 0 to 2^53 − 1, which `numbers.ts` has checked. */
  integer(field: number, value: number): void {
    this.#reserve(1 + MAX_VARINT);
    this.#tag(field, VARINT);
    this.#varint(value);
  }

  /** True or false. */
  flag(field: number, value: boolean): void {
    this.integer(field, value ? 1 : 0);
  }

  /** Bytes, or a message that is encoded already. */
  bytes(field: number, value: Uint8Array): void {
    this.#reserve(1 + MAX_VARINT + value.length);
    this.#tag(field, BYTES);
    this.#varint(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Well-formed text. */
  text(field: number, text: string): void {
    const { length } = text;
    this.#reserve(1 + MAX_VARINT + length);
    const start = this.#at;
    this.#tag(field, BYTES);
    this.#varint(length);
    const bytes = this.#bytes;
    let at = this.#at;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) {
        // Rare: it has more bytes than units.
        this.#at = start;
        this.bytes(field, encodeUtf8(text));
        return;
      }
      bytes[at++] = unit;
    }
    this.#at = at;
  }

  /** Begins a message within; what is written up to {@link end} is its fields. Gives what `end` needs. */
  begin(field: number): number {
    this.#reserve(2);
    this.#tag(field, BYTES);
    // Mostly its length will have one byte.
    return this.#at++ - this.#start;
  }

  /** Ends the message that began at `begun`. */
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

  /** The bytes of what was written. Nothing else writes into them; the next message begins behind. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return taken;
  }

  #tag(field: number, type: number): void {
    this.#bytes[this.#at++] = (field << 3) | type;
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= 2 ** 31; rest = Math.floor(rest / 0x80)) this.#bytes[this.#at++] = (rest % 0x80) | 0x80;
    for (; rest >= 0x80; rest >>>= 7) this.#bytes[this.#at++] = (rest & 0x7f) | 0x80;
    this.#bytes[this.#at++] = rest;
  }

  #reserve(more: number): void {
    if (this.#at + more <= this.#bytes.length) return;
    const written = this.#bytes.subarray(this.#start, this.#at);
    this.#bytes = new Uint8Array(Math.max(PIECE_BYTES, 2 * (written.length + more)));
    this.#bytes.set(written);
    this.#start = 0;
    this.#at = written.length;
  }
}
