// @module-tag extended
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type ListEntry, LinkedList } from '../../../src/base/collections/linked-list.js';

test('a linked list behaves like a Set', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(), { freq: 2 }), { size: 'medium' }), (steps) => {
      const list = new LinkedList<{ at: number }>();
      const model = new Set<{ at: number }>();
      const added: [{ at: number }, ListEntry][] = [];
      for (const [at, leaver] of steps.entries()) {
        // A value may leave more than once.
        const leaving = leaver === null ? undefined : added[leaver % added.length];
        if (leaving === undefined) {
          const value = { at };
          model.add(value);
          added.push([value, list.add(value)]);
        } else {
          model.delete(leaving[0]);
          leaving[1].remove();
        }
        expect([list.empty, list.values()]).toEqual([model.size === 0, [...model]]);
        expect(list.first).toBe([...model][0]);
      }
    }),
  );
});
