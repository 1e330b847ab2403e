/** An ordered collection for values that come and go with each call. `hash-table.ts` says why a `Set` is slow there. */

/** The place of a value in a {@link LinkedList}. */
export interface ListEntry {
  /** Removes the value. Later calls have no effect. */
  remove(): void;
}

/** A node of a circular list. A node that is in no list links to itself. */
class Link<T> implements ListEntry {
  readonly value: T | undefined;
  previous: Link<T> = this;
  next: Link<T> = this;

  constructor(value?: T) {
    this.value = value;
  }

  remove(): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.previous = this.next = this;
  }
}

/** Values in the order in which they were added. */
export class LinkedList<T extends object> {
  /** The only node without a value. */
  readonly #head = new Link<T>();

  /** Whether the list has no values. */
  get empty(): boolean {
    return this.#head.next === this.#head;
  }

  /** The oldest value. */
  get first(): T | undefined {
    return this.#head.next.value;
  }

  /** Adds `value` at the end. */
  add(value: T): ListEntry {
    const link = new Link(value);
    link.previous = this.#head.previous;
    link.next = this.#head;
    link.previous.next = this.#head.previous = link;
    return link;
  }

  /** Returns a copy of the values, oldest first. */
  values(): T[] {
    const values: T[] = [];
    for (let link = this.#head.next; link.value !== undefined; link = link.next) values.push(link.value);
    return values;
  }
}
