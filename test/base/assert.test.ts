import { expect, it } from 'vitest';
import { AssertionFailed, violation } from '../../src/base/assert.js';

it('a violation has the message that the plain template would give', () => {
  const error = violation`lease ${1_796_000_000_000_001} of ${'a/b'}\tis live`;
  expect(error).toBeInstanceOf(AssertionFailed);
  expect(error.message).toBe('lease 1796000000000001 of a/b\tis live');
});
