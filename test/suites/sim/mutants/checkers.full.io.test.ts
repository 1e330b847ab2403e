/** Tests which checkers kill a mutant. */
import { afterEach, expect, it } from 'vitest';
import { removeBundles } from '../runner/bundle.js';
import { testMutant } from './main.js';
import type { Mutant } from './mutant.js';
import { MUTANTS } from './mutants.js';

afterEach(removeBundles);

function named(name: string): Mutant {
  const found = MUTANTS.find((each) => each.name === name);
  if (found === undefined) throw new Error(`unknown mutant ${name}`);
  return found;
}

it('a check that restates the rule is not a kill: a wrong deadline counts once there are two holders', async () => {
  const wrong = named('deadline-from-receipt');
  const options = { maxSeeds: 2_000, quick: true, knownSeeds: true };
  expect(await testMutant(wrong, { ...options, checkers: 'checks' })).toMatchObject({ by: 'DEADLINE' });
  expect(await testMutant(wrong, { ...options, checkers: 'harm' })).toMatchObject({ by: 'OVERLAP' });
}, 240_000);

it.each(['early-withdrawal-forgotten', 'release-of-another-token', 'last-come-first-served'])(
  'the refinement check alone kills %s',
  async (name) => {
    const verdict = await testMutant(named(name), {
      checkers: 'relation',
      maxSeeds: 40,
      quick: true,
      knownSeeds: false,
    });
    expect(verdict.by).toBe('relation STATE');
  },
  240_000,
);
