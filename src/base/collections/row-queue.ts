/**
 * A FIFO queue of rows with a fixed number of columns, stored in two flat ring buffers.
 *
 * It holds records that a node keeps for seconds or minutes. As objects, they would all outlive V8's young generation,
 * and the garbage collector would copy, mark and sweep each of them. A row allocates nothing.
 */

const FIRST_CAPACITY = 16;

/** Rows are numbered from 0 in the order of {@link RowQueue.push}. Only rows from `first` to `end - 1` may be accessed. */
export class RowQueue {
  readonly #numberColumns: number;
  readonly #valueColumns: number;
  /** A power of two. It doubles when the queue is full, and never shrinks. */
  #capacity = FIRST_CAPACITY;
  #numbers: Float64Array;
  #values: unknown[];
  #first = 0;
  #end = 0;

  /** Each row has `numberColumns` numbers and `valueColumns` values of any type. */
  constructor(numberColumns: number, valueColumns: number) {
    this.#numberColumns = numberColumns;
    this.#valueColumns = valueColumns;
    this.#numbers = new Float64Array(FIRST_CAPACITY * numberColumns);
    this.#values = new Array<unknown>(FIRST_CAPACITY * valueColumns).fill(undefined);
  }

  /** The number of the oldest row. */
  get first(): number {
    return this.#first;
  }

  /** The number that the next row gets. */
  get end(): number {
    return this.#end;
  }

  /** The number of rows that fit before the queue grows. */
  get capacity(): number {
    return this.#capacity;
  }

  /** Appends a row and returns its number. Its values are undefined, and its numbers are unspecified until set. */
  push(): number {
    if (this.#end - this.#first === this.#capacity) this.#grow();
    return this.#end++;
  }

  /** Removes the oldest row, so that its values can be garbage-collected. The queue must not be empty. */
  shift(): void {
    for (let column = 0; column < this.#valueColumns; column++) this.setValue(this.#first, column, undefined);
    this.#first++;
  }

  number(row: number, column: number): number {
    return this.#numbers[(row & (this.#capacity - 1)) * this.#numberColumns + column] ?? 0;
  }

  setNumber(row: number, column: number, value: number): void {
    this.#numbers[(row & (this.#capacity - 1)) * this.#numberColumns + column] = value;
  }

  value(row: number, column: number): unknown {
    return this.#values[(row & (this.#capacity - 1)) * this.#valueColumns + column];
  }

  setValue(row: number, column: number, value: unknown): void {
    this.#values[(row & (this.#capacity - 1)) * this.#valueColumns + column] = value;
  }

  /** A row's new position is its old one in either half, so the buffers are repeated and the spare copies cleared. */
  #grow(): void {
    const numbers = new Float64Array(this.#numbers.length * 2);
    numbers.set(this.#numbers);
    numbers.set(this.#numbers, this.#numbers.length);
    this.#numbers = numbers;
    this.#values = this.#values.concat(this.#values);
    this.#capacity *= 2;
    for (let row = this.#end; row < this.#first + this.#capacity; row++) {
      for (let column = 0; column < this.#valueColumns; column++) this.setValue(row, column, undefined);
    }
  }
}
