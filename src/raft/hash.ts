import { digestBytes, digestHex } from '../base/digest.js';
import { encodeUtf8 } from '../base/utf8.js';
import type { Raft } from './state.js';

/**
 * Returns a digest of the core's whole state, as 16 hex digits. Two runs with the same seed and inputs must produce the
 * same sequence of digests. A difference reveals nondeterminism from randomness, time or iteration order.
 */
export function hashState(raft: Raft): string {
  return digestHex(digestBytes(encodeUtf8(canonical(raft))));
}

/** Serialises a value canonically: object fields and map entries sorted by key, and bytes as their digest. */
function canonical(value: unknown): string {
  if (value instanceof Uint8Array) return `#${value.length}:${digestHex(digestBytes(value))}`;
  if (value instanceof Map) return canonical([...value].sort(([left], [right]) => (left < right ? -1 : 1)));
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`;
  if (typeof value !== 'object' || value === null) return value === undefined ? '-' : JSON.stringify(value);
  const parts = Object.entries(value).filter(([, part]) => part !== undefined);
  parts.sort(([left], [right]) => (left < right ? -1 : 1));
  return `{${parts.map(([name, part]) => `${name}=${canonical(part)}`).join()}}`;
}
