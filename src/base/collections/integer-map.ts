import { Hasher } from './hash.js';
import { HashTable } from './hash-table.js';

/** A map for short-lived entries with integer keys, such as open calls by id. Values must not be undefined. */
export class IntegerMap<Value> {
  readonly #hasher = new Hasher();
  #table = new HashTable<number, Value>();

  /** The number of entries. */
  get size(): number {
    return this.#table.size;
  }

  get(key: number): Value | undefined {
    return this.#table.get(this.#hasher.ofInteger(key), key);
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  set(key: number, value: Value): void {
    this.#table.set(this.#hasher.ofInteger(key), key, value);
  }

  /** Returns whether the key was present. */
  delete(key: number): boolean {
    return this.#table.delete(this.#hasher.ofInteger(key), key);
  }

  clear(): void {
    this.#table = new HashTable();
  }

  /**
   * Iterates in ascending key order, which is the order of arrival for ids that count up. An entry that is added during
   * the iteration, or deleted before its turn, is not visited.
   */
  *[Symbol.iterator](): Generator<[number, Value], undefined> {
    if (this.size === 0) return;
    for (const key of this.#table.keys().sort((left, right) => left - right)) {
      const value = this.get(key);
      if (value !== undefined) yield [key, value];
    }
  }

  /** Iterates over the values, with the guarantees of the map's iterator. */
  *values(): Generator<Value, undefined> {
    for (const [, value] of this) yield value;
  }
}
