/**
 * Hash functions for the in-memory tables. Their seeds differ between members, so the replicated state must never
 * depend on a table's order.
 */

let processSeed = 0;

/**
 * Sets the seed of the tables that are created from now on. Clients choose many of the keys, so a node draws a random
 * seed at start. A client could otherwise compute keys that all collide. Tests and the simulator keep the default.
 */
export function seedHashes(seed: number): void {
  processSeed = seed | 0;
}

/** Computes the 32-bit hashes of one table. Its seed never changes. */
export class Hasher {
  readonly #seed = processSeed;
  /** One operation looks up the same key several times, so the last hash is kept. */
  #lastString = '';
  #lastHash = 0;

  /** Hashes every UTF-16 code unit, two at a time. */
  ofString(text: string): number {
    if (text === this.#lastString) return this.#lastHash;
    const { length } = text;
    if (length === 0) return 0;
    let hash = this.#seed ^ length;
    for (let at = 1; at < length; at += 2) hash = mixed(hash ^ text.charCodeAt(at - 1) ^ (text.charCodeAt(at) << 16));
    this.#lastString = text;
    this.#lastHash = mixed(mixed(hash ^ text.charCodeAt(length - 1)));
    return this.#lastHash;
  }

  /** Hashes the low 32 bits of an integer. */
  ofInteger(value: number): number {
    return mixed(mixed(this.#seed ^ value));
  }
}

/** The high bits of a product are better distributed, so they are mixed into the low bits. */
function mixed(hash: number): number {
  const product = Math.imul(hash, 0x9e3779b1);
  return product ^ (product >>> 15);
}
