/** A Bloom filter of a block's names and of their prefixes that end with a slash. It is part of the stored format. */
import type { TenureView } from '../../base/history.js';
import { withoutSlot } from './tenure.js';

/** Together, these give about 1% of false positives. */
const BITS_PER_KEY = 10;
const PROBES = 5;
const SLASH = 0x2f;
const FNV_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** Builds the filter. */
export function nameFilter(tenures: readonly TenureView[]): Uint8Array {
  const hashes = new Set<number>();
  for (const { domain } of tenures) hashes.add(hashOf(withoutSlot(domain), hashes));
  const filter = new Uint8Array(8 + Math.ceil((hashes.size * BITS_PER_KEY) / 8));
  for (const hash of hashes) {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(filter, hash, probe);
      filter[bit >> 3] = (filter[bit >> 3] ?? 0) | (1 << (bit & 7));
    }
  }
  return filter;
}

/** Returns a test of whether a filter's block may have `domain`, or if that is '', a domain under `prefix`. */
export function filterTest(domain: string, prefix: string): (filter: Uint8Array) => boolean {
  const key = domain === '' ? prefix.slice(0, prefix.lastIndexOf('/') + 1) : withoutSlot(domain);
  if (key === '') return () => true;
  const hash = hashOf(key);
  return (filter) => {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(filter, hash, probe);
      const byte = filter[bit >> 3] ?? 0;
      const mask = 1 << (bit & 7);
      if ((byte & mask) === 0) return false;
    }
    return true;
  };
}

/** FNV-1a. It adds the hash at each slash to `prefixes`. */
function hashOf(text: string, prefixes?: Set<number>): number {
  let hash = FNV_BASIS;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    hash = Math.imul(hash ^ code, FNV_PRIME);
    if (code === SLASH) prefixes?.add(hash);
  }
  return hash;
}

function bitOf(filter: Uint8Array, hash: number, probe: number): number {
  // Double hashing: a rotation of the hash serves as the second one.
  const stride = (hash >>> 17) | (hash << 15);
  const position = (hash + Math.imul(probe, stride)) >>> 1;
  return position % (filter.length * 8);
}
