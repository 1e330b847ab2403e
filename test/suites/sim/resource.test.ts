/** Other checkers kill a mutant before its reads can differ, so this test plants the write between two reads. */
import { expect, it } from 'vitest';
import { Coverage } from './coverage.js';
import { checkReads, Resource } from './resource.js';

it.each([
  [4, []],
  [5, ['REREAD']],
  [6, []],
])('a write under token %i between two reads under token 5 gives %j', (token, expected) => {
  const coverage = new Coverage();
  const resource = new Resource(coverage);
  const read = { domain: 'a', token: 5, client: 'reader', incarnation: 'first', kind: 'read' } as const;
  resource.write(read, 1);
  resource.write({ ...read, token, client: 'writer', kind: 'write' }, 2);
  resource.write(read, 3);
  expect(checkReads(resource.written, coverage).map(({ code }) => code)).toEqual(expected);
});
