import { StringMap } from '../../base/collections/string-map.js';
import type { Domain } from '../../base/ids.js';
import { addName, type Names, removeName } from './names.js';

/** The most names that wait to be sorted. It bounds the work of one call. */
export const MAX_UNSORTED = 1_024;

/**
 * A set of names that are sorted as late as possible. Most leases end before anything lists them, and their names then
 * never move within the sorted blocks.
 */
export class NameIndex {
  readonly #sorted: Names = [];
  /** The names that were added since the last sort. Some may also be in `#sorted`. */
  #unsorted = new StringMap<Domain, true>();

  /** Adds `name` unless it is present. */
  add(name: Domain): void {
    this.#unsorted.set(name, true);
    if (this.#unsorted.size > MAX_UNSORTED) this.sorted();
  }

  /** Like {@link add}, but sorts `name` in at once. This costs less for a name that will stay, such as a loaded one. */
  addSorted(name: Domain): void {
    addName(this.#sorted, name);
  }

  /** Removes `name` if it is present. */
  remove(name: Domain): void {
    this.#unsorted.delete(name);
    removeName(this.#sorted, name);
  }

  /** Returns all names. The caller must not modify the result, or use it after the next change. */
  sorted(): Names {
    if (this.#unsorted.size > 0) {
      // The table's order depends on the hash seed. Sorting first gives every member the same blocks.
      for (const name of [...this.#unsorted.keys()].sort()) addName(this.#sorted, name);
      this.#unsorted = new StringMap();
    }
    return this.#sorted;
  }
}
