/** An operation in a {@link DomainOrder}. Only that class writes to `blockers`. */
export interface Ordered {
  /** The distinct domains that the operation touches. A slot is represented by the name of its semaphore. */
  readonly names: readonly string[];
  /** The number of names for which an earlier operation is still ahead of this one. */
  before: number;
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
  readonly #lines = new Map<string, T[]>();

  /** Appends an operation to its queues. Returns true if it may start immediately. */
  enter(operation: T): boolean {
    for (const name of operation.names) {
      const line = this.#lines.get(name);
      if (line === undefined) this.#lines.set(name, [operation]);
      else {
        line.push(operation);
        operation.before++;
      }
    }
    return operation.before === 0;
  }

  /** Removes an operation that has finished or was abandoned. Returns the operations that may start now. */
  leave(operation: T): T[] {
    const freed: T[] = [];
    for (const name of operation.names) {
      const line = this.#lines.get(name) ?? [];
      const place = line.indexOf(operation);
      if (place < 0) continue;
      line.splice(place, 1);
      if (line.length === 0) this.#lines.delete(name);
      const next = line[place];
      // Removing an operation from the middle of a queue unblocks nothing.
      if (place > 0 || next === undefined) continue;
      next.before--;
      if (next.before === 0) freed.push(next);
    }
    return freed;
  }
}
