import protobuf from 'protobufjs';
import { recurringString } from './ascii.js';

/** A `protobufjs` reader that caches short strings. It has the same results and errors as the library's reader. */
export class FieldReader extends protobuf.Reader {
  override string(): string {
    const length = this.buf[this.pos] ?? Infinity;
    const end = this.pos + 1 + length;
    // A first byte from 0x80 on begins a length of several bytes.
    const text = length < 0x80 && end <= this.len ? recurringString(this.buf, this.pos + 1, end) : undefined;
    if (text === undefined) return super.string();
    this.pos = end;
    return text;
  }
}
