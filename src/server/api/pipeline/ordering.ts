import { StringMap } from '../../../base/collections/string-map.js';

/** An operation in a {@link DomainOrder}. Only that class writes to `blockers`. */
export interface Ordered {
  /** The distinct domains that the operation touches. A slot is represented by the name of its semaphore. */
  readonly names: readonly string[];
  /** The number of names for which an earlier operation is still ahead of this one. */
  blockers: number;
}

/**
 * Orders the operations of one pipeline stream by domain. An operation starts only when the previous operation on its
 * domain has finished, so later stages cannot reorder the two. Otherwise they could be reordered by forwarding to a new
 * leader, by a renewal that needs no log entry, or by a call that the leader defers until a lease's fate is decided.
 *
 * Operations on different domains do not wait for each other. An operation on several domains waits for all of them,
 * and blocks all of them.
 */
export class DomainOrder<T extends Ordered> {
  /** The oldest unfinished operation of each name. Only this one may be in flight. */
  readonly #first = new StringMap<string, T>();
  /** The operations behind it, in arrival order. Most names have none, and then have no entry. */
  readonly #behind = new StringMap<string, T[]>();

  /** Appends an operation to its queues. Returns true if it may start immediately. */
  enter(operation: T): boolean {
    for (const name of operation.names) {
      if (!this.#first.has(name)) {
        this.#first.set(name, operation);
        continue;
      }
      const queue = this.#behind.get(name);
      if (queue === undefined) this.#behind.set(name, [operation]);
      else queue.push(operation);
      operation.blockers++;
    }
    return operation.blockers === 0;
  }

  /** Removes an operation that has finished or was abandoned. Returns the operations that may start now. */
  leave(operation: T): T[] {
    const freed: T[] = [];
    for (const name of operation.names) {
      const queue = this.#behind.get(name);
      if (this.#first.get(name) === operation) {
        const next = queue?.shift();
        if (next === undefined) this.#first.delete(name);
        else {
          this.#first.set(name, next);
          if (--next.blockers === 0) freed.push(next);
        }
      } else {
        // Removing an operation from the middle of a queue unblocks nothing.
        const position = queue?.indexOf(operation) ?? -1;
        if (position >= 0) queue?.splice(position, 1);
      }
      if (queue?.length === 0) this.#behind.delete(name);
    }
    return freed;
  }
}
