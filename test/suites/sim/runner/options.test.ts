import { expect, it } from 'vitest';
import { mutationOptions, simOptions } from './options.js';

it.each([
  ['--known-seeds', '--checkers'],
  ['--witnesses', '--judges'],
])('reads %s and %s', (seeds, checkers) => {
  expect(mutationOptions([seeds, checkers, 'checks'])).toMatchObject({ knownSeeds: true, checkers: 'checks' });
  expect(simOptions([`${checkers}=harm`]).checkers).toBe('harm');
});
