/**
 * A hash table with linear probing. `StringMap` and `IntegerMap` build on it.
 *
 * The built-in `Map` is slow for entries that come and go. It rebuilds its storage after every few hundred deletions,
 * and each discarded storage points to the next one. Once one of them is in V8's old generation, all later ones and
 * their entries are promoted too. This table reuses its cells, so a short-lived entry stays short-lived.
 */

const MIN_CAPACITY = 8;
/** A table shrinks only above this capacity, so that a batch of calls does not resize it twice. */
const KEPT_CAPACITY = 1_024;
/** Set in every stored hash, so that 0 marks an empty cell. Only a table of over 8 million cells would notice. */
const USED = 1 << 23;

/** The caller supplies the hash of each key. Values must not be undefined. */
export class HashTable<Key, Value> {
  #hashes = new Int32Array(MIN_CAPACITY);
  #keys = emptyCells<Key>(MIN_CAPACITY);
  #values = emptyCells<Value>(MIN_CAPACITY);
  #size = 0;

  /** The number of entries. */
  get size(): number {
    return this.#size;
  }

  get(hash: number, key: Key): Value | undefined {
    const cell = this.#cellOf(hash | USED, key);
    return this.#hashes[cell] === 0 ? undefined : this.#values[cell];
  }

  /** Returns whether the key is new. */
  set(hash: number, key: Key, value: Value): boolean {
    const cell = this.#cellOf(hash | USED, key);
    const added = this.#hashes[cell] === 0;
    this.#store(cell, hash | USED, key, value);
    if (added && ++this.#size * 3 > this.#hashes.length * 2) this.#resize(this.#hashes.length * 2);
    return added;
  }

  /** Returns whether the key was present. */
  delete(hash: number, key: Key): boolean {
    const hashes = this.#hashes;
    const mask = hashes.length - 1;
    let hole = this.#cellOf(hash | USED, key);
    if (hashes[hole] === 0) return false;
    // A lookup stops at an empty cell, so each later entry whose probe passed through the hole moves into it.
    for (let cell = (hole + 1) & mask; hashes[cell] !== 0; cell = (cell + 1) & mask) {
      const moved = hashes[cell] ?? 0;
      if (((cell - moved) & mask) < ((cell - hole) & mask)) continue;
      this.#store(hole, moved, this.#keys[cell], this.#values[cell]);
      hole = cell;
    }
    this.#store(hole, 0, undefined, undefined);
    if (--this.#size * 8 < hashes.length && hashes.length > KEPT_CAPACITY) this.#resize(hashes.length / 2);
    return true;
  }

  /** Returns a copy of the keys, in no defined order. */
  keys(): Key[] {
    return this.#keys.filter((key) => key !== undefined);
  }

  /** Returns a copy of the keys' hashes, in the order of {@link keys}. Each may stand for the hash that was supplied. */
  hashes(): Int32Array {
    return this.#hashes.filter((hash) => hash !== 0);
  }

  /** Returns a copy of the values, in the order of {@link keys}. */
  values(): Value[] {
    return this.#values.filter((value) => value !== undefined);
  }

  /** Returns the cell of `key`, or the empty cell in which it belongs. */
  #cellOf(hash: number, key: Key): number {
    const hashes = this.#hashes;
    const mask = hashes.length - 1;
    for (let cell = hash & mask; ; cell = (cell + 1) & mask) {
      const stored = hashes[cell];
      if (stored === 0 || (stored === hash && this.#keys[cell] === key)) return cell;
    }
  }

  #store(cell: number, hash: number, key: Key | undefined, value: Value | undefined): void {
    this.#hashes[cell] = hash;
    this.#keys[cell] = key;
    this.#values[cell] = value;
  }

  #resize(capacity: number): void {
    const [hashes, keys, values] = [this.#hashes, this.#keys, this.#values];
    this.#hashes = new Int32Array(capacity);
    this.#keys = emptyCells(capacity);
    this.#values = emptyCells(capacity);
    for (let cell = 0; cell < hashes.length; cell++) {
      const [hash, key] = [hashes[cell] ?? 0, keys[cell]];
      if (key !== undefined) this.#store(this.#cellOf(hash, key), hash, key, values[cell]);
    }
  }
}

function emptyCells<T>(count: number): (T | undefined)[] {
  return new Array<T | undefined>(count).fill(undefined);
}
