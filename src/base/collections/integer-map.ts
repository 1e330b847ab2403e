import { Hasher } from './hash.js';
import { HashTable } from './hash-table.js';

const MIN_CELLS = 8;
const MAX_CELLS = 1_024;

/**
 * A map for short-lived entries with integer keys, such as open calls by id. Values must not be undefined.
 *
 * Such keys usually count up, so the low bits of a key select its cell in a ring. Consecutive keys then need no hashing
 * and share cache lines. An entry moves to a hash table when a later key needs its cell.
 */
export class IntegerMap<Value> {
  /** NaN marks an empty cell, because it equals no key. */
  #keys = emptyKeys(MIN_CELLS);
  #values = emptyValues<Value>(MIN_CELLS);
  readonly #hasher = new Hasher();
  #displaced = new HashTable<number, Value>();
  #size = 0;

  /** The number of entries. */
  get size(): number {
    return this.#size;
  }

  get(key: number): Value | undefined {
    const cell = this.#cellOf(key);
    if (this.#keys[cell] === key) return this.#values[cell];
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(this.#hasher.ofInteger(key), key);
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  set(key: number, value: Value): void {
    if (this.#size * 2 > this.#values.length && this.#values.length < MAX_CELLS) this.#grow();
    const cell = this.#cellOf(key);
    const occupant = this.#keys[cell] ?? NaN;
    if (occupant !== key) {
      if (!this.#deleteDisplaced(key)) this.#size++;
      const displaced = this.#values[cell];
      if (displaced !== undefined) this.#displaced.set(this.#hasher.ofInteger(occupant), occupant, displaced);
      this.#keys[cell] = key;
    }
    this.#values[cell] = value;
  }

  /** Returns whether the key was present. */
  delete(key: number): boolean {
    const cell = this.#cellOf(key);
    if (this.#keys[cell] === key) {
      this.#keys[cell] = NaN;
      this.#values[cell] = undefined;
    } else if (!this.#deleteDisplaced(key)) return false;
    this.#size--;
    return true;
  }

  clear(): void {
    this.#keys = emptyKeys(MIN_CELLS);
    this.#values = emptyValues(MIN_CELLS);
    this.#displaced = new HashTable();
    this.#size = 0;
  }

  /**
   * Iterates in ascending key order, which is the order of arrival for ids that count up. An entry that is added during
   * the iteration, or deleted before its turn, is not visited.
   */
  *[Symbol.iterator](): Generator<[number, Value], undefined> {
    if (this.#size === 0) return;
    const keys = this.#displaced.keys();
    for (const key of this.#keys) if (!Number.isNaN(key)) keys.push(key);
    for (const key of keys.sort((left, right) => left - right)) {
      const value = this.get(key);
      if (value !== undefined) yield [key, value];
    }
  }

  /** Iterates over the values, with the guarantees of the map's iterator. */
  *values(): Generator<Value, undefined> {
    for (const [, value] of this) yield value;
  }

  #cellOf(key: number): number {
    return key & (this.#values.length - 1);
  }

  #deleteDisplaced(key: number): boolean {
    return this.#displaced.size > 0 && this.#displaced.delete(this.#hasher.ofInteger(key), key);
  }

  /** Doubles the ring. Keys of different cells differ in their low bits, so they cannot collide afterwards. */
  #grow(): void {
    const [keys, values] = [this.#keys, this.#values];
    this.#keys = emptyKeys(keys.length * 2);
    this.#values = emptyValues(keys.length * 2);
    for (const [from, key] of keys.entries()) {
      if (Number.isNaN(key)) continue;
      this.#keys[this.#cellOf(key)] = key;
      this.#values[this.#cellOf(key)] = values[from];
    }
  }
}

function emptyKeys(count: number): Float64Array {
  return new Float64Array(count).fill(NaN);
}

function emptyValues<Value>(count: number): (Value | undefined)[] {
  return new Array<Value | undefined>(count).fill(undefined);
}
