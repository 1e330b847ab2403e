// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { appended, NO_ITEMS } from '../../../src/base/collections/short-list.js';

it('a short list holds its items in order, and the shared empty list stays empty', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer()), (items) => {
      expect(items.reduce<readonly number[]>(appended, NO_ITEMS)).toEqual(items);
      expect(NO_ITEMS).toEqual([]);
    }),
  );
});
