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
  /** The `queuedAt` of each item. Comparing neighbours in this array touches far less memory than reading the items. */
  readonly #keys: number[] = [];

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
    this.#keys.pop();
    if (last !== undefined && last !== item) this.#settle(last, position);
  }

  /** Stores `item` at index `from`, or as far below or above it as the heap order requires. */
  #settle(item: T, from: number): void {
    const keys = this.#keys;
    const key = item.queuedAt;
    let index = from;
    for (let left = 2 * index + 1; left < keys.length; left = 2 * index + 1) {
      const child = left + 1 < keys.length && (keys[left + 1] ?? 0) < (keys[left] ?? 0) ? left + 1 : left;
      if ((keys[child] ?? 0) >= key) break;
      index = this.#move(child, index);
    }
    while (index > 0 && (keys[(index - 1) >> 1] ?? 0) > key) index = this.#move((index - 1) >> 1, index);
    this.#store(item, key, index);
  }

  /** Returns `from`, which is then free. */
  #move(from: number, to: number): number {
    const item = this.#items[from];
    if (item !== undefined) this.#store(item, this.#keys[from] ?? 0, to);
    return from;
  }

  #store(item: T, key: number, index: number): void {
    this.#items[index] = item;
    this.#keys[index] = key;
    item.position = index;
  }
}
