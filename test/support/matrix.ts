import { describe } from 'vitest';
import { type Row, runOf } from './gate.js';

/** Like `describe.each`, but puts the tests of each row into their run. */
export function describeEach<Each extends Row>(rows: readonly Each[]) {
  return (title: string, body: (row: Each) => void): void => {
    for (const row of rows) describe.each([row])(title, runOf(row), body);
  };
}
