import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Membership, Roster } from '../../src/client/roster.js';

test('a roster behaves like a Set', () => {
  fc.assert(
    fc.property(fc.array(fc.option(fc.nat(), { freq: 2 }), { size: 'medium' }), (steps) => {
      const roster = new Roster<{ at: number }>();
      const model = new Set<{ at: number }>();
      const added: [{ at: number }, Membership][] = [];
      for (const [at, leaver] of steps.entries()) {
        // A value may leave more than once.
        const leaving = leaver === null ? undefined : added[leaver % added.length];
        if (leaving === undefined) {
          const value = { at };
          model.add(value);
          added.push([value, roster.add(value)]);
        } else {
          model.delete(leaving[0]);
          leaving[1].leave();
        }
        expect([roster.empty, roster.values()]).toEqual([model.size === 0, [...model]]);
      }
    }),
  );
});
