// @module-tag extended
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { domainProblem, MAX_SEMAPHORE_NAME_BYTES } from '../../src/base/domain.js';
import { encodeDomain } from '../../src/client/index.js';

const VECTORS = JSON.parse(readFileSync('docs/lock-names.json', 'utf8')) as { text: string; domain: string }[];
const awkward = fc.string({
  unit: fc.constantFrom('/', '=', '2', 'F', 'a', '#', ' ', '\n', 'ü', '😀'),
  maxLength: 90,
  size: 'max',
});
const texts = fc.oneof(awkward, fc.string({ unit: 'binary' }));

it.each(VECTORS)('encodes the published vector %#', ({ text, domain }) => {
  expect(encodeDomain(text)).toBe(domain);
});

it('gives any text a valid name for a semaphore, which is hashed or can be decoded again', async () => {
  await fc.assert(
    fc.property(texts, (text) => {
      const domain = encodeDomain(text);
      expect(domainProblem(domain)).toBeUndefined();
      expect(domain.length).toBeLessThanOrEqual(MAX_SEMAPHORE_NAME_BYTES);
      if (text !== '' && !domain.includes('==')) expect(decodeURIComponent(domain.replaceAll('=', '%'))).toBe(text);
    }),
    { numRuns: 500 },
  );
});

it('tells long texts apart by their ends', () => {
  expect(encodeDomain(`${'x'.repeat(300)}a`)).not.toBe(encodeDomain(`${'x'.repeat(300)}b`));
});

it.each([7, undefined, '\ud800'])('rejects %j', (text) => {
  expect(() => encodeDomain(text as string)).toThrow('must be a well-formed string');
});
