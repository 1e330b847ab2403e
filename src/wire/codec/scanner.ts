/**
 * A hand-written protobuf reader for the messages that a node decodes for every operation. It reads only the plain
 * form: fields in number order, short ASCII strings, and integers up to 2^53 − 1. It never rejects input. For anything
 * else it reports that it is incomplete, and the caller decodes the message with `protobufjs` instead. Tests fuzz each
 * caller against that library.
 */
import { plain } from '../../base/plain-bytes.js';
import { asciiString, recurringString } from './ascii.js';
import { LENGTH_DELIMITED, MAX_UINT32, tagOf, VARINT } from './tags.js';

/** The maximum sizes of a varint, for 32 and for 53 bits. */
const UINT32_BYTES = 5;
const UINT53_BYTES = 8;

/**
 * Reads the fields of one message in ascending order, for field numbers up to 15. An absent field gives its default.
 * No result may be used unless the scanner is {@link FieldScanner.complete} afterwards.
 */
export class FieldScanner {
  #bytes: Uint8Array;
  #at = 0;
  /** The end of the innermost message that was entered. */
  #end: number;
  #failed = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = plain(bytes);
    this.#end = bytes.length;
  }

  /** Starts to read another message. This costs less than a new scanner. */
  restart(bytes: Uint8Array): void {
    this.#bytes = plain(bytes);
    this.#at = 0;
    this.#end = bytes.length;
    this.#failed = false;
  }

  /** Whether every byte was read, and all were in the plain form. */
  get complete(): boolean {
    return !this.#failed && this.#at === this.#bytes.length;
  }

  /** Reads a `uint32` field. */
  uint32(field: number): number {
    return this.#next(field, VARINT) ? this.#varint(UINT32_BYTES, MAX_UINT32) : 0;
  }

  /** Reads an `int64` or `uint64` field. */
  uint64(field: number): number {
    return this.#next(field, VARINT) ? this.#varint(UINT53_BYTES, Number.MAX_SAFE_INTEGER) : 0;
  }

  /** Reads a string that is likely to come again, such as a domain or a holder. */
  string(field: number): string {
    return this.#string(field, recurringString);
  }

  /** Reads a string that is unlikely to come again, such as a request id. */
  uniqueString(field: number): string {
    return this.#string(field, asciiString);
  }

  /** Reads a `bytes` field as a view into the message. The view is never a `Buffer`. */
  bytes(field: number): Uint8Array {
    if (!this.#next(field, LENGTH_DELIMITED)) return new Uint8Array(0);
    const end = this.#contentEnd();
    const start = this.#at;
    this.#at = end;
    return this.#bytes.subarray(start, end);
  }

  /** Enters a nested message, or the next one of a repeated field. Returns the value for {@link leave}, or 0 if absent. */
  enter(field: number): number {
    if (!this.#next(field, LENGTH_DELIMITED)) return 0;
    const outer = this.#end;
    this.#end = this.#contentEnd();
    return outer;
  }

  /** Leaves the nested message for which {@link enter} returned `outer`. All its fields must have been read. */
  leave(outer: number): void {
    if (this.#at !== this.#end) this.#failed = true;
    this.#end = outer;
  }

  /** Skips the tag if the next field is `field`. After a failure every field is absent, which ends the caller's loops. */
  #next(field: number, wireType: number): boolean {
    if (this.#failed || this.#at >= this.#end || this.#bytes[this.#at] !== tagOf(field, wireType)) return false;
    this.#at++;
    return true;
  }

  #string(field: number, decode: typeof asciiString): string {
    if (!this.#next(field, LENGTH_DELIMITED)) return '';
    const end = this.#contentEnd();
    const text = end === this.#at ? '' : decode(this.#bytes, this.#at, end);
    this.#at = end;
    if (text === undefined) this.#failed = true;
    return text ?? '';
  }

  /** Reads a length, and returns the offset at which that many bytes end. */
  #contentEnd(): number {
    const length = this.#varint(UINT32_BYTES, MAX_UINT32);
    if (length <= this.#end - this.#at) return this.#at + length;
    this.#failed = true;
    return this.#at;
  }

  /** Most varints have one byte. This method is small enough for V8 to inline it. */
  #varint(maxBytes: number, max: number): number {
    const first = this.#at < this.#end ? (this.#bytes[this.#at] ?? 0) : 0x80;
    if (first >= 0x80) return this.#longVarint(maxBytes, max);
    this.#at++;
    return first;
  }

  #longVarint(maxBytes: number, max: number): number {
    const end = Math.min(this.#end, this.#at + maxBytes);
    let value = 0;
    for (let at = this.#at, scale = 1; at < end; at++, scale *= 0x80) {
      const byte = this.#bytes[at] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      if (value > max) break;
      this.#at = at + 1;
      // V8 stores a small integer in place, but only if it is not the result of floating-point arithmetic.
      return value < 2 ** 31 ? value | 0 : value;
    }
    this.#failed = true;
    return 0;
  }
}
