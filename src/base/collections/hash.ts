/**
 * Hash functions for the in-memory tables. Their seeds differ between members, so the replicated state must never
 * depend on a table's order.
 */

/**
 * A seed, with the last two strings that were hashed under it. One operation looks up its domain and its request id
 * several times and in several tables, so all tables with one seed share these hashes.
 */
interface Seeded {
  readonly seed: number;
  newerText: string;
  newerHash: number;
  olderText: string;
  olderHash: number;
}

let current = seeded(0);

/**
 * Sets the seed of the tables that are created from now on. Clients choose many of the keys, so a node draws a random
 * seed at start. A client could otherwise compute keys that all collide. Tests and the simulator keep the default.
 */
export function seedHashes(seed: number): void {
  current = seeded(seed | 0);
}

/** Computes the 32-bit hashes of one table. Its seed never changes. */
export class Hasher {
  readonly #seeded = current;

  /** Hashes every UTF-16 code unit. */
  ofString(text: string): number {
    const shared = this.#seeded;
    if (text === shared.newerText) return shared.newerHash;
    return text === shared.olderText ? shared.olderHash : hashAndKeep(shared, text);
  }

  /** Hashes the low 32 bits of an integer. */
  ofInteger(value: number): number {
    return mixed(mixed(this.#seeded.seed ^ value));
  }
}

function seeded(seed: number): Seeded {
  return { seed, newerText: '', newerHash: 0, olderText: '', olderHash: 0 };
}

/** Hashes two code units at a time. The hash of the empty string is 0. */
function hashAndKeep(shared: Seeded, text: string): number {
  const { length } = text;
  if (length === 0) return 0;
  let hash = shared.seed ^ length;
  for (let at = 1; at < length; at += 2) hash = mixed(hash ^ text.charCodeAt(at - 1) ^ (text.charCodeAt(at) << 16));
  shared.olderText = shared.newerText;
  shared.olderHash = shared.newerHash;
  shared.newerText = text;
  shared.newerHash = mixed(mixed(hash ^ text.charCodeAt(length - 1)));
  return shared.newerHash;
}

/** The high bits of a product are better distributed, so they are mixed into the low bits. */
function mixed(hash: number): number {
  const product = Math.imul(hash, 0x9e3779b1);
  return product ^ (product >>> 15);
}
