import { Hasher } from './hash.js';
import { HashTable } from './hash-table.js';

/** The number of parts of a {@link StringMap} after it has split. The top byte of a hash selects the part. */
export const PARTS = 256;
/** A {@link StringMap} splits above this size. A single table has less overhead below it. */
export const SPLIT_ABOVE = 16_384;

/**
 * A map for up to millions of string keys, with no defined iteration order. Values must not be undefined.
 *
 * A full hash table moves all of its entries at once. At a million entries that stalls the event loop, and maps that
 * grow together stall in the same turn. This class spreads its entries over many tables, so each resize is short.
 */
export class StringMap<Key extends string, Value> {
  readonly #hasher = new Hasher();
  /** One table before the split, {@link PARTS} tables after it. */
  readonly #parts = [new HashTable<Key, Value>()];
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
    if (this.#size === 0) return undefined;
    const hash = this.#hasher.ofString(key);
    return this.#partOf(hash).get(hash, key);
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, value: Value): void {
    const hash = this.#hasher.ofString(key);
    if (!this.#partOf(hash).set(hash, key, value)) return;
    if (++this.#size > SPLIT_ABOVE && this.#parts.length === 1) this.#split();
  }

  /** Returns whether the key was present. */
  delete(key: Key): boolean {
    const hash = this.#hasher.ofString(key);
    const deleted = this.#partOf(hash).delete(hash, key);
    if (deleted) this.#size--;
    return deleted;
  }

  /**
   * Iterates over the entries, and tolerates changes between steps. An entry that stays in the map is visited at least
   * once, with its current value. An entry that is deleted before its turn is not visited. An entry that is added may or
   * may not be visited.
   */
  *[Symbol.iterator](): Generator<[Key, Value], undefined> {
    for (const part of this.#parts) {
      // Hashing a key again would read its characters, and in a large map each such read misses the processor's caches.
      const hashes = part.hashes();
      for (const [at, key] of part.keys().entries()) {
        const hash = hashes[at] ?? 0;
        const value = this.#partOf(hash).get(hash, key);
        if (value !== undefined) yield [key, value];
      }
    }
  }

  /** Iterates over the keys, with the guarantees of the map's iterator. */
  *keys(): Generator<Key, undefined> {
    for (const [key] of this) yield key;
  }

  /** Iterates over the values, with the guarantees of the map's iterator. */
  *values(): Generator<Value, undefined> {
    for (const [, value] of this) yield value;
  }

  /** Returns the values as they are now. It looks up no key, so it is much faster than an iteration. */
  copyValues(): Value[] {
    return new Array<Value>().concat(...this.#parts.map((part) => part.values()));
  }

  #partOf(hash: number): HashTable<Key, Value> {
    const part = this.#parts[(hash >>> 24) & (this.#parts.length - 1)];
    if (part === undefined) throw new RangeError('a part of the map is missing');
    return part;
  }

  #split(): void {
    const entries = [...this];
    for (let at = 0; at < PARTS; at++) this.#parts[at] = new HashTable();
    this.#size = 0;
    for (const [key, value] of entries) this.set(key, value);
  }
}
