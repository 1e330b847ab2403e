/**
 * Stores the seed that last killed each mutant. A change that removes a mutant's rule fails that seed, so the gate runs
 * these seeds on the unchanged code.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROFILE_NAMES, profileOf, seedsOf } from '../profiles/draw.js';
import { root } from '../runner/bundle.js';
import { MUTANTS } from './mutants.js';

const FILE = join(root, 'test/suites/sim/mutants/killing-seeds.json');

/** A new scenario takes some seeds from the other profiles, so the record also says which profile the seed had. */
type KillingSeed = readonly [seed: number, profile: string];

/** Returns the killing seeds by mutant name. */
export function readKillingSeeds(): ReadonlyMap<string, KillingSeed> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, KillingSeed>));
}

/** Returns each killing seed once. */
export function recordedSeeds(): number[] {
  return [...new Set([...readKillingSeeds().values()].map(([seed]) => seed))];
}

/**
 * Yields the recorded seed of the mutant `name`, and then up to `count` others with the same profile or scripted scenario.
 * Those are the most likely to kill the mutant if a change of behaviour has made the recorded seed miss it.
 */
export function* likelySeeds(name: string, count: number): Iterable<number> {
  const found = readKillingSeeds().get(name);
  if (found === undefined) return;
  const [recorded, profile] = found;
  yield recorded;
  // The scenario may have been renamed, and the search for its seeds would then never end.
  if (!PROFILE_NAMES.includes(profile)) return;
  for (const seed of seedsOf(profile, 1, count)) if (seed !== recorded) yield seed;
}

/** Stores `seed` for the mutant `name`, and drops the seeds of mutants that no longer exist. */
export function recordKillingSeed(name: string, seed: number): void {
  const seeds = new Map(readKillingSeeds()).set(name, [seed, profileOf(seed).name]);
  const lines = MUTANTS.flatMap((each) => {
    const found = seeds.get(each.name);
    return found === undefined ? [] : [`  "${each.name}": [${found[0]}, ${JSON.stringify(found[1])}]`];
  });
  writeFileSync(FILE, `{\n${lines.join(',\n')}\n}\n`);
}
