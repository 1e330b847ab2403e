// @module-tag extended
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { Hasher, seedHashes } from '../../../src/base/collections/hash.js';

afterEach(() => {
  seedHashes(0);
});

function firstHash(seed: number, text: string): number {
  seedHashes(seed);
  return new Hasher().ofString(text);
}

it("a string's hash does not depend on the strings that any table hashed before", async () => {
  const seeds = [1, 2];
  const call = fc.tuple(fc.nat(3), fc.constantFrom('', 'a', 'b', 'ab', 'abc'));
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 40, size: 'max' }), (calls) => {
      const hashers = seeds.flatMap((seed) => {
        seedHashes(seed);
        return [new Hasher(), new Hasher()];
      });
      const hashes = calls.map(([at, text]) => hashers[at]?.ofString(text));
      expect(hashes).toEqual(calls.map(([at, text]) => firstHash(seeds[at >> 1] ?? 0, text)));
    }),
  );
});
