import { expect, it } from 'vitest';
import { ERRORS } from '../../../src/base/errors.js';
import { excludedResults, GROUPS } from '../../../scripts/docs/references/alerts.js';

it('FencepostCallsFailing leaves out only the errors that a client causes', () => {
  const rules = GROUPS.flatMap((group) => group.rules).filter(({ alert }) => alert === 'FencepostCallsFailing');
  // Apart from a bug, only a wrong request fails in a way that no retry can cure.
  const mistakes = Object.entries(ERRORS).filter(([reason, { retryable }]) => !retryable && reason !== 'INTERNAL');
  const expected = ['OK', 'CANCELLED', 'QUOTA_EXCEEDED', ...mistakes.map(([reason]) => reason)];
  expect(rules.flatMap(excludedResults).sort()).toEqual(expected.sort());
});
