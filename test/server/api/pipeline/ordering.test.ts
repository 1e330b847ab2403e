// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DomainOrder, type Ordered } from '../../../../src/server/api/pipeline/ordering.js';

interface Piece extends Ordered {
  readonly at: number;
}

it('all operations start, one at a time per domain and in arrival order, whenever the others finish', async () => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd'), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(names, { maxLength: 12 }), fc.iterator(fc.nat()), (pieces, picks) => {
      const order = new DomainOrder<Piece>();
      const running: Piece[] = [];
      const begun: number[] = [];
      const begin = (piece: Piece): void => {
        for (const other of running) expect(piece.names.filter((name) => other.names.includes(name))).toEqual([]);
        running.push(piece);
        begun.push(piece.at);
      };
      const endOne = (): void => {
        const [piece] = running.splice((picks.next().value ?? 0) % running.length, 1);
        if (piece !== undefined) order.leave(piece).forEach(begin);
      };
      pieces.forEach((of, at) => {
        const piece = { at, names: of, blockers: 0 };
        if (order.enter(piece)) begin(piece);
        if ((picks.next().value ?? 0) % 2 === 0 && running.length > 0) endOne();
      });
      while (running.length > 0) endOne();
      expect([...begun].sort((left, right) => left - right)).toEqual(pieces.map((_, at) => at));
      for (const name of ['a', 'b', 'c', 'd'] as const) {
        const of = begun.filter((at) => pieces[at]?.includes(name));
        expect(of).toEqual([...of].sort((left, right) => left - right));
      }
    }),
  );
});

it('an operation that leaves the middle of a queue does not unblock those behind it', () => {
  const order = new DomainOrder<Piece>();
  const [first, second, third] = [0, 1, 2].map((at) => ({ at, names: ['a'], blockers: 0 }));
  if (first === undefined || second === undefined || third === undefined) throw new Error('three are made');
  expect([order.enter(first), order.enter(second), order.enter(third)]).toEqual([true, false, false]);
  expect(order.leave(second)).toEqual([]);
  expect(order.leave(first)).toEqual([third]);
  expect(order.leave(third)).toEqual([]);
  expect(order.enter({ at: 3, names: ['a'], blockers: 0 })).toBe(true);
});
