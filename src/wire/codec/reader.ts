/**
 * The reader of `protobufjs` with a cheaper way to texts. Most of them are short, ASCII, and came a moment ago (members,
 * holders, principals, the domain of a release): they are found again instead of made again, and leases share them.
 */
import protobuf from 'protobufjs';

/** Longer texts, in bytes, are left to the library. */
const SHORT = 64;
/** The text that was read last for each value of a hash. A text that finds its place taken is only made anew. */
const RECENT = new Array<string>(1_024).fill('');

/** Reads one message; gives and throws what the library's reader does. */
export class FieldReader extends protobuf.Reader {
  override string(): string {
    const { buf: bytes, pos } = this;
    const length = bytes[pos] ?? Infinity;
    const start = pos + 1;
    if (length > SHORT || start + length > this.len) return super.string();
    let hash = 0;
    for (let at = start; at < start + length; at++) {
      const byte = bytes[at] ?? 0;
      if (byte >= 0x80) return super.string();
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    this.pos = start + length;
    const place = hash & (RECENT.length - 1);
    const recent = RECENT[place] ?? '';
    if (recent.length === length && standsAt(recent, bytes, start)) return recent;
    const units = new Array<number>(length);
    for (let at = 0; at < length; at++) units[at] = bytes[start + at] ?? 0;
    return (RECENT[place] = String.fromCharCode(...units));
  }
}

function standsAt(text: string, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) !== bytes[start + at]) return false;
  return true;
}
