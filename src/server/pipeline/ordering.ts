import { StringMap } from '../../base/collections/string-map.js';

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
  /** The unfinished operations by name, in arrival order. Only the first of each queue may be in flight. */
  readonly #queues = new StringMap<string, T[]>();

  /** Appends an operation to its queues. Returns true if it may start immediately. */
  enter(operation: T): boolean {
    for (const name of operation.names) {
      const queue = this.#queues.get(name);
      if (queue === undefined) this.#queues.set(name, [operation]);
      else {
        queue.push(operation);
        operation.blockers++;
      }
    }
    return operation.blockers === 0;
  }

  /** Removes an operation that has finished or was abandoned. Returns the operations that may start now. */
  leave(operation: T): T[] {
    const freed: T[] = [];
    for (const name of operation.names) {
      const queue = this.#queues.get(name) ?? [];
      const position = queue.indexOf(operation);
      if (position < 0) continue;
      if (queue.length === 1) {
        this.#queues.delete(name);
        continue;
      }
      queue.splice(position, 1);
      const next = queue[position];
      // Removing an operation from the middle of a queue unblocks nothing.
      if (position > 0 || next === undefined) continue;
      next.blockers--;
      if (next.blockers === 0) freed.push(next);
    }
    return freed;
  }
}
