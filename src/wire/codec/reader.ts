/**
 * A `protobufjs` reader that caches strings. Most strings are short, ASCII and recently seen: members, holders,
 * principals, the domain of a release. The cache saves allocating them again, and lets leases share them.
 */
import protobuf from 'protobufjs';

/** The longest cached string, in bytes. The library decodes longer ones. */
const MAX_CACHED_BYTES = 64;
/** The last string read for each hash bucket. A collision only costs an allocation. */
const RECENT = new Array<string>(1_024).fill('');

/** Reads one message, with the same results and errors as the library's reader. */
export class FieldReader extends protobuf.Reader {
  override string(): string {
    const { buf: bytes, pos } = this;
    const length = bytes[pos] ?? Infinity;
    const start = pos + 1;
    if (length > MAX_CACHED_BYTES || start + length > this.len) return super.string();
    let hash = 0;
    for (let at = start; at < start + length; at++) {
      const byte = bytes[at] ?? 0;
      if (byte >= 0x80) return super.string();
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    this.pos = start + length;
    const bucket = hash & (RECENT.length - 1);
    const recent = RECENT[bucket] ?? '';
    if (recent.length === length && matchesAt(recent, bytes, start)) return recent;
    const units = new Array<number>(length);
    for (let at = 0; at < length; at++) units[at] = bytes[start + at] ?? 0;
    return (RECENT[bucket] = String.fromCharCode(...units));
  }
}

function matchesAt(text: string, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) !== bytes[start + at]) return false;
  return true;
}
