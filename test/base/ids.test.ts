// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isRequestId } from '../../src/base/ids.js';

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

it('a request id accepts the characters of a lower-case UUID at each position, and no others', () => {
  const id = '123e4567-e89b-42d3-a456-426614174000';
  const wrong: string[] = [];
  for (let at = 0; at < id.length; at++) {
    for (let code = 0; code < 0x200; code++) {
      const text = id.slice(0, at) + String.fromCharCode(code) + id.slice(at + 1);
      if (isRequestId(text) !== UUID.test(text)) wrong.push(text);
    }
  }
  expect(wrong).toEqual([]);
});

it('a request id has the length of a UUID', async () => {
  await fc.assert(
    fc.property(fc.uuid(), fc.nat(36), fc.string({ unit: 'binary', maxLength: 2 }), (id, length, tail) => {
      for (const text of [id, id + tail, id.slice(0, length) + tail]) expect(isRequestId(text)).toBe(UUID.test(text));
    }),
  );
});
