/** Tests the conformance kit: a correct guard passes every case, and each broken guard fails the expected cases. */
import { describe, expect, it } from 'vitest';
import { CASE_NAMES, checkConformance } from '../../../src/guard/conformance/index.js';
import { BROKEN } from './broken.js';
import { Reference, subjectOf } from './reference.js';

/** The timeout for a case that hangs, as one does here. The other cases take a tenth of this time. */
const LIMIT_MS = 5_000;
/** Keeps the table fast. A bug that depends on an interleaving shows in most rounds. */
const ROUNDS = 100;

describe('the reference guard', () => {
  it('passes every case, none skipped', async () => {
    const results = await checkConformance(
      subjectOf('reference', () => new Reference()),
      { otherIssuers: true },
    );
    expect(results).toEqual(CASE_NAMES.map((name) => ({ name, status: 'passed', reason: undefined })));
  });
});

describe('a case', () => {
  it.each(CASE_NAMES)('"%s" catches a guard', (name) => {
    expect(BROKEN.some(({ caught }) => caught.includes(name))).toBe(true);
  });
});

describe('a guard that', () => {
  it.concurrent.each(BROKEN.map((broken) => broken))('$what is caught', async ({ what, create, caught }) => {
    const results = await checkConformance(subjectOf(what, create), {
      limitMs: LIMIT_MS,
      rounds: ROUNDS,
      otherIssuers: true,
    });
    const failed = results.filter(({ status }) => status === 'failed');
    expect(failed.map(({ name }) => name)).toEqual(caught);
  });
});
