import { expect, it } from 'vitest';
import { mutationOptions, simOptions } from './options.js';

it('reads --known-seeds and --checkers', () => {
  expect(mutationOptions(['--known-seeds', '--checkers', 'checks'])).toMatchObject({
    knownSeeds: true,
    checkers: 'checks',
  });
  expect(simOptions(['--checkers=harm']).checkers).toBe('harm');
});
