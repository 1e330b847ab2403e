// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { at, createFifo, push, shift } from '../../../src/base/collections/fifo.js';
import { RowQueue } from '../../../src/base/collections/row-queue.js';

/** Pushes outnumber shifts, so that a queue grows while it wraps around. */
const actions = fc.array(fc.constantFrom('push', 'push', 'shift'), { maxLength: 400, size: 'max' });

it('a FIFO queue behaves like an array', async () => {
  const property = fc.property(actions, (list) => {
    const fifo = createFifo<number>();
    const model: number[] = [];
    for (const [value, action] of list.entries()) {
      if (action === 'push') {
        push(fifo, value);
        model.push(value);
      } else expect(shift(fifo)).toBe(model.shift());
    }
    expect(Array.from({ length: fifo.length + 2 }, (_, n) => at(fifo, n - 1))).toEqual([
      undefined,
      ...model,
      undefined,
    ]);
  });
  await fc.assert(property);
});

it('a FIFO queue does not keep a removed item alive', () => {
  const fifo = createFifo<number>();
  push(fifo, 1);
  shift(fifo);
  expect(fifo.ring).not.toContain(1);
});

it('a row queue behaves like an array of rows, and a new row has no values', async () => {
  const property = fc.property(actions, (list) => {
    const rows = new RowQueue(2, 2);
    const read = (row: number): unknown[] =>
      [0, 1].flatMap((column) => [rows.number(row, column), rows.value(row, column)]);
    const model: unknown[][] = [];
    for (const [n, action] of list.entries()) {
      if (action === 'push') {
        const row = rows.push();
        rows.setNumber(row, 0, n);
        rows.setNumber(row, 1, 2 ** 53 - 1 - n);
        // The other value must not be left over from an earlier row.
        rows.setValue(row, n % 2, `row ${n}`);
        model.push([n, n % 2 === 0 ? `row ${n}` : undefined, 2 ** 53 - 1 - n, n % 2 === 1 ? `row ${n}` : undefined]);
      } else if (model.shift() !== undefined) rows.shift();
    }
    expect(Array.from({ length: rows.end - rows.first }, (_, n) => read(rows.first + n))).toEqual(model);
  });
  await fc.assert(property);
});

it('a row queue does not grow while rows come and go', () => {
  const rows = new RowQueue(1, 1);
  for (let n = 0; n < 10_000; n++) {
    rows.push();
    if (n >= 100) rows.shift();
  }
  expect(rows.capacity).toBe(128);
});
