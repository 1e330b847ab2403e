// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { crc32c } from '../../src/base/digest.js';
import { encodeUtf8 } from '../../src/base/utf8.js';

function bitByBit(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

it('CRC-32C has the standard check value', () => {
  expect(crc32c(encodeUtf8('123456789'))).toBe(0xe3069283);
});

it('CRC-32C equals the bitwise definition for any seed and range', async () => {
  const bytes = fc.uint8Array({ maxLength: 300, size: 'max' });
  const margin = fc.uint8Array({ maxLength: 9 });
  await fc.assert(
    fc.property(margin, bytes, margin, fc.nat(0xffff_ffff), (before, middle, after, seed) => {
      const all = Uint8Array.from([...before, ...middle, ...after]);
      expect(crc32c(all, seed, before.length, before.length + middle.length)).toBe(bitByBit(middle, seed));
    }),
  );
});
