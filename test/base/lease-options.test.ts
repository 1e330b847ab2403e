import { expect, test } from 'vitest';
import { LEASE_OPTIONS, withOptions } from '../../src/base/lease-options.js';

test.each(LEASE_OPTIONS)('withOptions copies $name when no other option is set', ({ name }) => {
  expect(withOptions({ domain: 'a' }, { [name]: 1 })).toEqual({ domain: 'a', [name]: 1 });
});
