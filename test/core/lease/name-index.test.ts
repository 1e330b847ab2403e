// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MAX_UNSORTED, NameIndex } from '../../../src/core/lease/name-index.js';
import { domain } from './kit.js';

it('the name index behaves like a set that is sorted for each read', async () => {
  const batch = fc.record({
    action: fc.constantFrom('add', 'addSorted', 'remove'),
    from: fc.nat(2 * MAX_UNSORTED),
    count: fc.oneof(fc.nat(3), fc.nat(2 * MAX_UNSORTED)),
    read: fc.boolean(),
  });
  const property = fc.property(fc.array(batch, { maxLength: 12 }), (batches) => {
    const index = new NameIndex();
    const model = new Set<string>();
    for (const { action, from, count, read } of batches) {
      for (let n = from; n < from + count; n++) {
        const name = domain(`n/${n}`);
        index[action](name);
        if (action === 'remove') model.delete(name);
        else model.add(name);
      }
      if (read) expect(index.sorted().flat()).toEqual([...model].sort());
    }
    expect(index.sorted().flat()).toEqual([...model].sort());
  });
  await fc.assert(property, { numRuns: 50 });
});
