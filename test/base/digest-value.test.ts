import { describe, expect, it } from 'vitest';
import { digestHex, digestValue } from '../../src/base/digest.js';

describe('the digest of a value', () => {
  it('differs between similar values', () => {
    const token = 1_796_000_000_000_041;
    const values = [
      ...[null, false, true, 0, 1, '', '1', 49, [], {}, [[]], [null], ['']],
      ...[token, token + 1, token + 2 ** 31, token + 2 ** 32, token + 2 ** 52],
      ...[['ab', 'c'], ['a', 'bc'], ['c', 'ab'], [['a'], 'b'], [['a', 'b']]],
      ...[
        { a: 1, b: 2 },
        { a: 2, b: 1 },
        { a: 1, c: 2 },
      ],
    ];
    expect(new Set(values.map((value) => digestHex(digestValue(value)))).size).toBe(values.length);
  });

  it('does not depend on the order of fields', () => {
    expect(digestValue({ a: 1, b: [{ c: 2, d: 3 }] })).toEqual(digestValue({ b: [{ d: 3, c: 2 }], a: 1 }));
  });
});
