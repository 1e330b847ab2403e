// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Hasher, seedHashes } from '../../../src/base/collections/hash.js';
import { HashTable } from '../../../src/base/collections/hash-table.js';
import { IntegerMap } from '../../../src/base/collections/integer-map.js';

const actions = (key: fc.Arbitrary<number>): fc.Arbitrary<(readonly [boolean, number])[]> =>
  fc.array(fc.tuple(fc.boolean(), key), { maxLength: 300, size: 'max' });

describe('a hash table', () => {
  it.each([
    ['all collide', () => 0],
    ['collide at the end of the table', (key: number) => -1 - (key % 3)],
    ['form runs', (key: number) => key >> 2],
    ['are spread', (key: number) => Math.imul(key, 0x9e3779b1) >> 8],
  ])('behaves like a Map when the hashes %s', async (_, hashOf) => {
    const property = fc.property(actions(fc.nat(40)), (list) => {
      const table = new HashTable<number, number>();
      const model = new Map<number, number>();
      for (const [value, [sets, key]] of list.entries()) {
        const had = model.has(key);
        if (sets) model.set(key, value);
        else model.delete(key);
        const changed = sets ? table.set(hashOf(key), key, value) : table.delete(hashOf(key), key);
        if (changed !== (sets !== had) || table.size !== model.size) return false;
        for (let each = 0; each <= 40; each++) if (table.get(hashOf(each), each) !== model.get(each)) return false;
      }
      expect(new Set(table.keys())).toEqual(new Set(model.keys()));
      return true;
    });
    await fc.assert(property);
  });
});

describe('an integer map', () => {
  it('behaves like a Map that is sorted by key, also for keys with the same low 32 bits', async () => {
    const key = fc.tuple(fc.nat(40), fc.nat(2)).map(([low, high]) => low + high * 2 ** 32);
    const property = fc.property(actions(key), (list) => {
      const map = new IntegerMap<number>();
      const model = new Map<number, number>();
      for (const [value, [sets, each]] of list.entries()) {
        if (map.get(each) !== model.get(each)) return false;
        if (sets) for (const target of [map, model]) target.set(each, value);
        else if (map.delete(each) !== model.delete(each)) return false;
      }
      expect([...map]).toEqual([...model].sort(([left], [right]) => left - right));
      return map.size === model.size;
    });
    await fc.assert(property);
  });

  it('keeps the remaining entries while it grows and shrinks', () => {
    const map = new IntegerMap<number>();
    for (let key = 0; key < 20_000; key++) map.set(key, key);
    for (let key = 0; key < 20_000; key++) if (key % 1_000 !== 0) map.delete(key);
    expect([...map.values()]).toEqual(Array.from({ length: 20 }, (_, at) => at * 1_000));
  });

  it('does not visit an entry that was deleted or added during the iteration', () => {
    const map = new IntegerMap<string>();
    for (const key of [1, 2, 3]) map.set(key, 'old');
    const seen: number[] = [];
    for (const [key] of map) {
      seen.push(key);
      map.delete(2);
      map.set(4, 'new');
    }
    expect(seen).toEqual([1, 3]);
  });
});

it('a new seed changes the hashes of new tables only', () => {
  const hashes = (hasher: Hasher): number[] => [hasher.ofString('a'), hasher.ofString('bc'), hasher.ofInteger(1)];
  const earlier = new Hasher();
  const before = hashes(earlier);
  seedHashes(7);
  const later = hashes(new Hasher());
  seedHashes(0);
  expect(hashes(earlier)).toEqual(before);
  expect(later.filter((hash, at) => hash === before[at])).toEqual([]);
});
