import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { readStart } from '../../../src/cli/outbox/response.js';

test('a short attempt gets the start of a rejection whose body never ends', async () => {
  const body = new PassThrough();
  body.write('try later');
  expect(await readStart(body, { isWanted: true, leftMs: 300 })).toBe('try later');
  // The limit for every body has not passed yet.
  expect(body.destroyed).toBe(false);
});
