// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { pooledBytes } from '../../../src/server/storage/format/sealed.js';

it('pooled arrays start as zeros and never overlap', async () => {
  const length = fc.oneof(fc.nat(300), fc.nat(10_000));
  await fc.assert(
    fc.property(fc.array(length, { maxLength: 30 }), (lengths) => {
      const arrays = lengths.map((each, at) => {
        const bytes = pooledBytes(each);
        expect(bytes.every((byte) => byte === 0)).toBe(true);
        return bytes.fill(at + 1);
      });
      expect(arrays.map((bytes) => bytes.length)).toEqual(lengths);
      expect(arrays.every((bytes, at) => bytes.every((byte) => byte === at + 1))).toBe(true);
    }),
  );
});
