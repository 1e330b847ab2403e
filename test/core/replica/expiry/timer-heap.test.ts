// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { NOT_QUEUED, type Queued, TimerHeap } from '../../../../src/core/replica/expiry/timer-heap.js';

it('a timer heap behaves like a list that is sorted by due time', async () => {
  const action = fc.tuple(fc.nat(40), fc.option(fc.nat(50), { freq: 3 }));
  const property = fc.property(fc.array(action, { maxLength: 300, size: 'max' }), (actions) => {
    const heap = new TimerHeap<Queued>();
    const items = new Map<number, Queued>();
    const model = new Map<Queued, number>();
    for (const [name, at] of actions) {
      const item = items.get(name) ?? { queuedAt: 0, position: NOT_QUEUED };
      items.set(name, item);
      if (at === null) {
        heap.remove(item);
        model.delete(item);
      } else {
        heap.set(item, at);
        model.set(item, at);
      }
      if ((heap.first?.queuedAt ?? Infinity) !== Math.min(...model.values())) return false;
    }
    const drained: (number | undefined)[] = [];
    for (let first = heap.first; first !== undefined; first = heap.first) {
      drained.push(model.get(first));
      heap.remove(first);
    }
    expect(drained).toEqual([...model.values()].sort((left, right) => left - right));
    return true;
  });
  await fc.assert(property);
});
