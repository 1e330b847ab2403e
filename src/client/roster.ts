/**
 * An ordered collection for values that come and go with each call. A `Set` rebuilds its table again and again under
 * such use, and a discarded table in V8's old generation keeps all later tables and their values alive until a full GC.
 */

/** A value's membership of a {@link Roster}. */
export interface Membership {
  /** Removes the value. Later calls have no effect. */
  leave(): void;
}

/** A node of a circular list. A node that is in no list links to itself. */
class Link<T> implements Membership {
  readonly value: T | undefined;
  previous: Link<T> = this;
  next: Link<T> = this;

  constructor(value?: T) {
    this.value = value;
  }

  leave(): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.previous = this.next = this;
  }
}

/** Values in the order in which they were added. */
export class Roster<T extends object> {
  /** The only node without a value. */
  readonly #head = new Link<T>();

  /** Whether the roster has no values. */
  get empty(): boolean {
    return this.#head.next === this.#head;
  }

  /** Adds `value` at the end. */
  add(value: T): Membership {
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
