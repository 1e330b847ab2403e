/**
 * Decodes short ASCII strings. Most strings in messages were seen recently: holders, principals, the domain of a
 * release. A cache saves allocating them again, and lets leases share them.
 */

/** The longest string that is decoded here, in bytes. It fits every domain, holder and principal. */
const MAX_ASCII_BYTES = 255;
/** The last string read for each hash bucket. A collision only costs an allocation. */
const RECENT = new Array<string>(4_096).fill('');
/** One array of code units for each length, so that decoding allocates only the string. */
const UNITS: number[][] = [];

/** Returns the string from `start` to `end - 1`, or undefined if it is too long or is not ASCII. */
export function asciiString(bytes: Uint8Array, start: number, end: number): string | undefined {
  const length = end - start;
  if (length > MAX_ASCII_BYTES) return undefined;
  const units = (UNITS[length] ??= new Array<number>(length).fill(0));
  let bits = 0;
  for (let at = 0; at < length; at++) bits |= units[at] = bytes[start + at] ?? 0;
  return bits < 0x80 ? String.fromCharCode.apply(undefined, units) : undefined;
}

/** Like {@link asciiString}, for a string that is likely to come again. */
export function recurringString(bytes: Uint8Array, start: number, end: number): string | undefined {
  if (end - start > MAX_ASCII_BYTES) return undefined;
  let hash = 0;
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + (bytes[at] ?? 0)) | 0;
  const bucket = hash & (RECENT.length - 1);
  const recent = RECENT[bucket] ?? '';
  if (recent.length === end - start && matchesAt(recent, bytes, start)) return recent;
  const text = asciiString(bytes, start, end);
  if (text !== undefined) RECENT[bucket] = text;
  return text;
}

function matchesAt(text: string, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) !== bytes[start + at]) return false;
  return true;
}
