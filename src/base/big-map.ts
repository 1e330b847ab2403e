/** The number of parts of a {@link BigMap} after it has split. */
export const PARTS = 256;
/** A {@link BigMap} splits above this size. A single `Map` has less overhead below it. */
export const SPLIT_ABOVE = 16_384;

/**
 * A map for up to millions of string keys, with no defined iteration order.
 *
 * A full `Map` rehashes all of its entries at once. At a million entries that stalls the event loop for a large part of
 * an election timeout, and maps that grow together rehash in the same turn. This class spreads its entries over many
 * maps by key hash, so each rehash is short and the rehashes happen at different times.
 */
export class BigMap<Key extends string, Value> {
  /** One map before the split, {@link PARTS} maps after it. */
  readonly #parts: Map<Key, Value>[] = [new Map<Key, Value>()];
  #size = 0;

  /** The number of entries. */
  get size(): number {
    return this.#size;
  }

  /** The number of entries in each part. */
  get partSizes(): readonly number[] {
    return this.#parts.map((part) => part.size);
  }

  get(key: Key): Value | undefined {
    return this.#partOf(key).get(key);
  }

  has(key: Key): boolean {
    return this.#partOf(key).has(key);
  }

  set(key: Key, value: Value): this {
    const part = this.#partOf(key);
    const before = part.size;
    part.set(key, value);
    this.#size += part.size - before;
    if (this.#parts.length === 1 && this.#size > SPLIT_ABOVE) this.#split();
    return this;
  }

  /** Returns whether the key was present. */
  delete(key: Key): boolean {
    const deleted = this.#partOf(key).delete(key);
    if (deleted) this.#size--;
    return deleted;
  }

  /**
   * Iterates over the entries, and tolerates changes between steps. An entry that stays in the map is visited at least
   * once. An entry that is deleted before its turn is not visited. An entry that is added may or may not be visited.
   */
  *entries(): Generator<[Key, Value], undefined> {
    for (const part of this.#parts) yield* part;
  }

  /** Iterates over the keys, with the guarantees of {@link entries}. */
  *keys(): Generator<Key, undefined> {
    for (const part of this.#parts) yield* part.keys();
  }

  /** Iterates over the values, with the guarantees of {@link entries}. */
  *values(): Generator<Value, undefined> {
    for (const part of this.#parts) yield* part.values();
  }

  [Symbol.iterator](): Generator<[Key, Value], undefined> {
    return this.entries();
  }

  #partOf(key: Key): Map<Key, Value> {
    const [first] = this.#parts;
    const part = this.#parts.length === 1 ? first : this.#parts[hashOf(key) % PARTS];
    if (part === undefined) throw new RangeError('a part of the map is missing');
    return part;
  }

  /** Keeps the first part, so that a running iterator finishes that part and then continues with the new ones. */
  #split(): void {
    const [first] = this.#parts;
    while (this.#parts.length < PARTS) this.#parts.push(new Map<Key, Value>());
    for (const [key, value] of first ?? []) {
      const part = this.#partOf(key);
      if (part === first) continue;
      part.set(key, value);
      first?.delete(key);
    }
  }
}

/**
 * Hashes every UTF-16 code unit, four at a time: one at a time took longer than the map lookup itself. The high bits of
 * each product are better distributed, so they are mixed into the low bits.
 */
function hashOf(text: string): number {
  const { length } = text;
  let hash = length;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const units =
      text.charCodeAt(at) |
      (text.charCodeAt(at + 1) << 8) |
      (text.charCodeAt(at + 2) << 16) |
      (text.charCodeAt(at + 3) << 24);
    hash = mixed(hash ^ units);
  }
  for (; at < length; at++) hash = mixed(hash ^ text.charCodeAt(at));
  return hash >>> 0;
}

function mixed(hash: number): number {
  const product = Math.imul(hash, 0x9e3779b1);
  return product ^ (product >>> 15);
}
