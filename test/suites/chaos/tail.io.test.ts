import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Tail } from './tail.js';

function open(): Tail<{ readonly at: number; readonly of: string }> {
  const home = mkdtempSync(join(tmpdir(), 'fencepost-tail-'));
  const tail = new Tail<{ readonly at: number; readonly of: string }>(home);
  onTestFinished(() => {
    tail.close();
    rmSync(home, { recursive: true });
  });
  return tail;
}

it('Tail skips the incomplete last line of a killed process, and reads the lines after its restart', () => {
  const tail = open();
  const before = tail.open('w1');
  appendFileSync(before, '{"at":1,"of":"before"}\n{"at":2,"of"');
  expect(tail.read()).toEqual([{ at: 1, of: 'before' }]);
  const after = tail.open('w1');
  appendFileSync(after, '{"at":3,"of":"after"}\n');
  expect(tail.read(true)).toEqual([{ at: 3, of: 'after' }]);
});

it('Tail reads a line that arrives in two parts, and returns the events of two logs in time order', () => {
  const tail = open();
  const [first, second] = [tail.open('w1'), tail.open('w2')];
  appendFileSync(first, '{"at":2,"of":"fir');
  appendFileSync(second, '{"at":1,"of":"second"}\n');
  expect(tail.read()).toEqual([{ at: 1, of: 'second' }]);
  appendFileSync(first, 'st"}\n');
  expect(tail.read(true)).toEqual([{ at: 2, of: 'first' }]);
});
