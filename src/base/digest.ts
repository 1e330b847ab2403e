/**
 * Checksums without Node.js APIs. CRC-32C protects bytes on disk. The 64-bit digests can be added and subtracted in any
 * order, so the sum over a snapshot's records and the state hash can be updated incrementally.
 */

/** 64 bits as two unsigned 32-bit words, which is cheaper than a bigint on the hot path. */
export interface Digest {
  readonly high: number;
  readonly low: number;
}

/** The neutral element of {@link addDigest}. */
export const ZERO_DIGEST: Digest = { high: 0, low: 0 };

// These loops see every byte that is written or sent. They use indexes, because `for...of` is many times slower.

/** Eight tables of 256 entries. Table `n` holds the CRC of each byte followed by `n` zero bytes ("slicing by 8"). */
const TABLES = Int32Array.from({ length: 8 * 256 }, (_, at) => {
  let crc = at & 0xff;
  for (let bits = 8 + 8 * (at >>> 8); bits > 0; bits--) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc | 0;
});

/** Two lower-case hex digits for each byte. */
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/**
 * Returns the unsigned CRC-32C (Castagnoli) of `bytes` from `start` up to `end`. To continue a checksum, pass the
 * previous CRC as `seed`.
 */
export function crc32c(bytes: Uint8Array, seed = 0, start = 0, end = bytes.length): number {
  let crc = ~seed;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    crc =
      (TABLES[0x700 + ((crc ^ (bytes[at] ?? 0)) & 0xff)] ?? 0) ^
      (TABLES[0x600 + (((crc >>> 8) ^ (bytes[at + 1] ?? 0)) & 0xff)] ?? 0) ^
      (TABLES[0x500 + (((crc >>> 16) ^ (bytes[at + 2] ?? 0)) & 0xff)] ?? 0) ^
      (TABLES[0x400 + ((crc >>> 24) ^ (bytes[at + 3] ?? 0))] ?? 0) ^
      (TABLES[0x300 + (bytes[at + 4] ?? 0)] ?? 0) ^
      (TABLES[0x200 + (bytes[at + 5] ?? 0)] ?? 0) ^
      (TABLES[0x100 + (bytes[at + 6] ?? 0)] ?? 0) ^
      (TABLES[bytes[at + 7] ?? 0] ?? 0);
  }
  for (; at < end; at++) crc = (TABLES[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/**
 * Returns a 64-bit digest of the first `length` bytes, mixed well enough that sums of digests do not cancel by accident. Not
 * cryptographic.
 */
export function digestBytes(bytes: Uint8Array, length = bytes.length): Digest {
  let a = 0x811c9dc5 ^ length;
  let b = 0x9747b28c ^ length;
  for (let at = 0; at < length; at++) {
    const byte = bytes[at] ?? 0;
    a = Math.imul(a ^ byte, 0x01000193);
    b = Math.imul((b ^ byte) + (b >>> 13), 0x5bd1e995);
  }
  return { high: mix(a ^ (b >>> 15)), low: mix(b ^ (a >>> 13)) };
}

/** Like {@link digestBytes}, over the UTF-16 code units of `text`, so the string need not be encoded first. */
export function digestString(text: string): Digest {
  let a = 0x811c9dc5 ^ text.length;
  let b = 0x9747b28c ^ text.length;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    a = Math.imul(a ^ unit, 0x01000193);
    b = Math.imul((b ^ unit) + (b >>> 13), 0x5bd1e995);
  }
  return { high: mix(a ^ (b >>> 15)), low: mix(b ^ (a >>> 13)) };
}

/**
 * Like {@link digestBytes}, over plain data: strings, integers from 0 to 2^53 − 1, booleans, arrays and objects. The
 * order of an object's fields does not matter. Each value is prefixed with its kind and length, so the boundaries
 * between values are unambiguous.
 */
export function digestValue(value: unknown): Digest {
  const state = { a: 0x811c9dc5 | 0, b: 0x9747b28c | 0 };
  feedValue(state, value);
  const { a, b } = state;
  return { high: mix(a ^ (b >>> 15)), low: mix(b ^ (a >>> 13)) };
}

interface HashState {
  a: number;
  b: number;
}

const KIND = { text: -1, number: -2, list: -3, object: -4, true: -5, false: -6, nothing: -7 } as const;

function feedValue(state: HashState, value: unknown): void {
  if (typeof value === 'string') {
    const { length } = value;
    feed(state, KIND.text);
    feed(state, length);
    for (let at = 0; at < length; at++) feed(state, value.charCodeAt(at));
  } else if (typeof value === 'number') {
    feed(state, KIND.number);
    feed(state, value | 0);
    feed(state, (value / 2 ** 32) | 0);
  } else if (Array.isArray(value)) {
    feed(state, KIND.list);
    feed(state, value.length);
    for (let at = 0; at < value.length; at++) feedValue(state, value[at]);
  } else if (typeof value === 'object' && value !== null) {
    const names = Object.keys(value).sort();
    feed(state, KIND.object);
    feedValue(state, names);
    for (const name of names) feedValue(state, Reflect.get(value, name));
  } else if (typeof value === 'boolean') feed(state, value ? KIND.true : KIND.false);
  else feed(state, KIND.nothing);
}

function feed(state: HashState, word: number): void {
  state.a = Math.imul(state.a ^ word, 0x01000193);
  state.b = Math.imul((state.b ^ word) + (state.b >>> 13), 0x5bd1e995);
}

/** `left + right` modulo 2^64. */
export function addDigest(left: Digest, right: Digest): Digest {
  const low = left.low + right.low;
  return { high: (left.high + right.high + (low > 0xffffffff ? 1 : 0)) >>> 0, low: low >>> 0 };
}

/** `left − right` modulo 2^64. */
export function subtractDigest(left: Digest, right: Digest): Digest {
  const low = left.low - right.low;
  return { high: (left.high - right.high - (low < 0 ? 1 : 0)) >>> 0, low: low >>> 0 };
}

/** Whether two digests are equal. */
export function sameDigest(left: Digest, right: Digest): boolean {
  return left.high === right.high && left.low === right.low;
}

/** Formats a digest as 16 lower-case hex digits. */
export function digestHex(digest: Digest): string {
  return wordHex(digest.high) + wordHex(digest.low);
}

/** Formats byte by byte. Above 2^31, `toString(16)` takes the floating-point path, which is many times slower. */
function wordHex(word: number): string {
  return (
    (HEX[word >>> 24] ?? '') +
    (HEX[(word >>> 16) & 0xff] ?? '') +
    (HEX[(word >>> 8) & 0xff] ?? '') +
    (HEX[word & 0xff] ?? '')
  );
}

function mix(value: number): number {
  let z = value >>> 0;
  z = Math.imul(z ^ (z >>> 16), 0x85ebca6b);
  z = Math.imul(z ^ (z >>> 13), 0xc2b2ae35);
  return (z ^ (z >>> 16)) >>> 0;
}
