/** A binary min-heap from which any item can be removed in logarithmic time, so an ended lease leaves nothing behind. */

/** The position of an item that is in no heap. */
export const NOT_QUEUED = -1;

/** An item of a {@link TimerHeap}. Only the heap modifies these fields. */
export interface Queued {
  /** The item's key: the time at which it is due. */
  queuedAt: number;
  /** Its index in the heap, or {@link NOT_QUEUED}. */
  position: number;
}

/** Items ordered by due time. An item is in at most one heap. */
export class TimerHeap<T extends Queued> {
  readonly #items: T[] = [];

  /** The item that is due first. */
  get first(): T | undefined {
    return this.#items[0];
  }

  /** Adds `item`, or moves it if it is in the heap. */
  set(item: T, at: number): void {
    item.queuedAt = at;
    this.#settle(item, item.position === NOT_QUEUED ? this.#items.length : item.position);
  }

  /** Removes `item` if it is in the heap. */
  remove(item: T): void {
    const { position } = item;
    if (position === NOT_QUEUED) return;
    item.position = NOT_QUEUED;
    const last = this.#items.pop();
    if (last !== undefined && last !== item) this.#settle(last, position);
  }

  /** Stores `item` at index `from`, or as far below or above it as the heap order requires. */
  #settle(item: T, from: number): void {
    const items = this.#items;
    let index = from;
    for (let left = 2 * index + 1; left < items.length; left = 2 * index + 1) {
      const rightIsEarlier = left + 1 < items.length && (items[left + 1]?.queuedAt ?? 0) < (items[left]?.queuedAt ?? 0);
      const child = items[rightIsEarlier ? left + 1 : left];
      if (child === undefined || child.queuedAt >= item.queuedAt) break;
      index = this.#move(child, index);
    }
    while (index > 0) {
      const parent = items[(index - 1) >> 1];
      if (parent === undefined || parent.queuedAt <= item.queuedAt) break;
      index = this.#move(parent, index);
    }
    this.#move(item, index);
  }

  /** Returns the item's previous position. */
  #move(item: T, to: number): number {
    const { position } = item;
    this.#items[to] = item;
    item.position = to;
    return position;
  }
}
