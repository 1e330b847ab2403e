/** Ids are `uint32` values above 0. */
const MAX_ID = 0xffff_ffff;
const INITIAL_SLOTS = 16;

/**
 * Open operations by id. The table chooses the ids so that each has a slot of its own. It replaces a `Map`, for the
 * reason that `roster.ts` gives.
 */
export class IdTable<T extends { readonly id: number }> {
  /** The length is a power of two, and at most half of the slots are in use. */
  #slots = new Array<T | undefined>(INITIAL_SLOTS).fill(undefined);
  #size = 0;
  #lastId: number;

  /** The first id follows `lastId`. */
  constructor(lastId = 0) {
    this.#lastId = lastId;
  }

  /** The number of values. */
  get size(): number {
    return this.#size;
  }

  /** Adds the value that `create` makes for a new id. Ids rise until they wrap around, and may have gaps. */
  add(create: (id: number) => T): T {
    if (2 * this.#size >= this.#slots.length) this.#grow();
    do this.#lastId = this.#lastId === MAX_ID ? 1 : this.#lastId + 1;
    while (this.#slots[this.#slotOf(this.#lastId)] !== undefined);
    const value = create(this.#lastId);
    this.#slots[this.#slotOf(value.id)] = value;
    this.#size++;
    return value;
  }

  /** Returns the value with this id, if there is one. */
  get(id: number): T | undefined {
    const value = this.#slots[this.#slotOf(id)];
    return value?.id === id ? value : undefined;
  }

  /** Removes the value with this id. Returns it, or undefined if there was none. */
  take(id: number): T | undefined {
    const value = this.get(id);
    if (value === undefined) return undefined;
    this.#slots[this.#slotOf(id)] = undefined;
    this.#size--;
    return value;
  }

  /** Returns a copy of the values, oldest first. */
  values(): T[] {
    const age = ({ id }: T): number => (this.#lastId - id) >>> 0;
    return this.#slots.filter((value) => value !== undefined).sort((a, b) => age(b) - age(a));
  }

  #slotOf(id: number): number {
    return id & (this.#slots.length - 1);
  }

  /** Ids in different slots also have different slots in a table of twice the size. */
  #grow(): void {
    const old = this.#slots;
    this.#slots = new Array<T | undefined>(2 * old.length).fill(undefined);
    for (const value of old) if (value !== undefined) this.#slots[this.#slotOf(value.id)] = value;
  }
}
