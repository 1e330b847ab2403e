import protobuf from 'protobufjs/minimal.js';
import { plain } from '../../base/plain-bytes.js';
import { asciiString, recurringString } from './ascii.js';
import { LENGTH_DELIMITED, MAX_SAFE_VARINT_BYTES } from './writer.js';

/** A status can nest itself, and code that walks the result must not overflow the stack. */
const MAX_DEPTH = 100;
/** Whatever its type, a field with this content has its default value. */
const DEFAULT_VALUE = Uint8Array.of(0);

/**
 * The protobufjs reader, with what the generated decoders need. It caches short strings, and allocates no object for
 * a 64-bit integer. Every method throws for malformed bytes.
 */
export class FieldReader extends protobuf.Reader {
  /** The record that is being read, as an error names it. */
  readonly what: string;
  #depth = 0;

  constructor(bytes: Uint8Array, what = 'message') {
    super(plain(bytes));
    this.what = what;
  }

  /** Limits the reader to a nested message. Returns the value for {@link leave}. */
  enter(): number {
    if (++this.#depth > MAX_DEPTH) throw new RangeError(`messages are nested more than ${MAX_DEPTH} deep`);
    const outer = this.len;
    this.len = this.#contentEnd();
    return outer;
  }

  /** Leaves a message after its last field. */
  leave(outer: number): void {
    if (this.pos !== this.len) throw new RangeError('a field ends after its message');
    this.#depth--;
    this.len = outer;
  }

  /** Most varints have one byte. This method is small enough for V8 to inline it. */
  override uint32(): number {
    const first = this.pos < this.len ? (this.buf[this.pos] ?? 0) : 0x80;
    if (first >= 0x80) return super.uint32();
    this.pos++;
    return first;
  }

  /** Reads an `int64`. It is a number if that is exact and not negative. */
  exactInteger(): number | bigint {
    const end = Math.min(this.len, this.pos + MAX_SAFE_VARINT_BYTES);
    let value = 0;
    for (let at = this.pos, scale = 1; at < end; at++, scale *= 0x80) {
      const byte = this.buf[at] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      if (value > Number.MAX_SAFE_INTEGER) break;
      this.pos = at + 1;
      // V8 stores a small integer in place, but only if it is not the result of floating-point arithmetic.
      return value < 2 ** 31 ? value | 0 : value;
    }
    return this.#longInteger();
  }

  /** Reads a `uint64`. Protobuf libraries round a value above 2^53 − 1 silently, so it is rejected. */
  safeInteger(field: string): number {
    const value = this.exactInteger();
    if (typeof value === 'bigint') throw new RangeError(`${field} is above 2^53 - 1`);
    return value;
  }

  /** Reads an enum value. It stays a number if this version does not know it. */
  label<Label>(labels: readonly Label[]): Label | number {
    const number = this.int32();
    return labels[number] ?? number;
  }

  /** Reads a string that is likely to come again, such as a domain or a holder. Invalid UTF-8 becomes U+FFFD. */
  override string(): string {
    return this.#string(recurringString);
  }

  /** Reads a string that is unlikely to come again. */
  uniqueString(): string {
    return this.#string(asciiString);
  }

  /** Returns a view into the message. The view is never a `Buffer`. */
  override bytes(): Uint8Array {
    const end = this.#contentEnd();
    const start = this.pos;
    this.pos = end;
    return this.buf.subarray(start, end);
  }

  /** Reads an entry of a map. */
  pair<Value>(readValue: (from: FieldReader) => Value): readonly [string, Value] {
    const outer = this.enter();
    let key = '';
    let value: Value | undefined;
    while (this.pos < this.len) {
      const tag = this.uint32();
      if (tag >>> 3 === 1) key = this.string();
      else if (tag >>> 3 === 2) value = readValue(this);
      else this.skipType(tag & 7);
    }
    this.leave(outer);
    return [key, value ?? readValue(new FieldReader(DEFAULT_VALUE))];
  }

  /** Calls `read` for each number after `tag`. A sender may pack the numbers of a repeated field, or send each alone. */
  eachPacked(tag: number, read: () => void): void {
    if ((tag & 7) === LENGTH_DELIMITED) {
      const outer = this.enter();
      while (this.pos < this.len) read();
      this.leave(outer);
    } else read();
  }

  /** The library's `int64` rounds if a bundler leaves out its optional `long` package. */
  #longInteger(): number | bigint {
    const start = this.pos;
    this.skip();
    if (this.pos - start > 10) throw new RangeError('a varint has more than 10 bytes');
    const bits = this.buf.subarray(start, this.pos).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n);
    const value = BigInt.asIntN(64, bits);
    return value >= 0 && value <= Number.MAX_SAFE_INTEGER ? Number(value) : value;
  }

  #string(decodeAscii: typeof asciiString): string {
    const end = this.#contentEnd();
    const { buf, pos: start } = this;
    this.pos = end;
    if (start === end) return '';
    return decodeAscii(buf, start, end) ?? Buffer.from(buf.buffer, buf.byteOffset + start, end - start).toString();
  }

  /** Reads a length, and returns the offset at which that many bytes end. */
  #contentEnd(): number {
    const end = this.uint32() + this.pos;
    if (end > this.len) throw new RangeError('a field ends after its message');
    return end;
  }
}
