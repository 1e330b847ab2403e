/**
 * A FIFO queue on a ring buffer. Push and shift take amortised constant time, unlike `shift` on a long array. The
 * buffer doubles when it is full and never shrinks.
 */
export interface Fifo<T> {
  /** The length is a power of two. Unused cells hold undefined, so removed items can be garbage-collected. */
  ring: (T | undefined)[];
  head: number;
  length: number;
}

const FIRST_LENGTH = 16;

/** An empty queue. */
export function createFifo<T>(): Fifo<T> {
  return { ring: new Array<T | undefined>(FIRST_LENGTH).fill(undefined), head: 0, length: 0 };
}

/** Appends `item`. */
export function push<T>(fifo: Fifo<T>, item: T): void {
  if (fifo.length === fifo.ring.length) grow(fifo);
  fifo.ring[(fifo.head + fifo.length) & (fifo.ring.length - 1)] = item;
  fifo.length += 1;
}

/** Removes and returns the oldest item, or undefined if the queue is empty. */
export function shift<T>(fifo: Fifo<T>): T | undefined {
  if (fifo.length === 0) return undefined;
  const item = fifo.ring[fifo.head];
  fifo.ring[fifo.head] = undefined;
  fifo.head = (fifo.head + 1) & (fifo.ring.length - 1);
  fifo.length -= 1;
  return item;
}

/** The item at `position`, 0 being the oldest; undefined outside the queue. */
export function at<T>(fifo: Fifo<T>, position: number): T | undefined {
  if (position < 0 || position >= fifo.length) return undefined;
  return fifo.ring[(fifo.head + position) & (fifo.ring.length - 1)];
}

function grow<T>(fifo: Fifo<T>): void {
  const ring = new Array<T | undefined>(fifo.ring.length * 2).fill(undefined);
  for (let position = 0; position < fifo.length; position++) ring[position] = at(fifo, position);
  fifo.ring = ring;
  fifo.head = 0;
}
