import fc from 'fast-check';
import { expect, test } from 'vitest';
import { IdTable } from '../../../src/client/rpc/id-table.js';

test('an id table behaves like a Map and reuses no id, also when the ids wrap around', () => {
  const lastId = fc.constantFrom(0, 2 ** 31 - 20, 2 ** 32 - 20);
  const steps = fc.array(fc.option(fc.nat(), { freq: 2 }), { maxLength: 150, size: 'max' });
  fc.assert(
    fc.property(lastId, steps, (last, takers) => {
      const table = new IdTable<{ id: number }>(last);
      const model = new Map<number, { id: number }>();
      const issued: number[] = [];
      for (const taker of takers) {
        const id = taker === null ? undefined : issued[taker % issued.length];
        if (id === undefined) {
          const value = table.add((fresh) => ({ id: fresh }));
          expect(value.id > 0 && value.id < 2 ** 32 && !issued.includes(value.id)).toBe(true);
          issued.push(value.id);
          model.set(value.id, value);
        } else {
          expect(table.take(id)).toBe(model.get(id));
          model.delete(id);
        }
      }
      expect([table.size, table.values()]).toEqual([model.size, [...model.values()]]);
      expect(issued.map((id) => table.get(id))).toEqual(issued.map((id) => model.get(id)));
    }),
  );
});
