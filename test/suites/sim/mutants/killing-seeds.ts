/**
 * Stores the seed that last killed each mutant. A change that removes a mutant's rule fails that seed, so the gate runs
 * these seeds on the unchanged code.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { profileOf, seedsOf } from '../profiles/draw.js';
import { root } from '../runner/bundle.js';
import { MUTANTS } from './mutants.js';

const FILE = join(root, 'test/suites/sim/mutants/killing-seeds.json');

/** Returns the killing seeds by mutant name. */
export function readKillingSeeds(): ReadonlyMap<string, number> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>));
}

/** Returns each killing seed once. */
export function recordedSeeds(): number[] {
  return [...new Set(readKillingSeeds().values())];
}

/**
 * Yields the recorded seed of the mutant `name`, and then up to `count` others with the same profile or scripted scenario.
 * Those are the most likely to kill the mutant if a change of behaviour has made the recorded seed miss it.
 */
export function* likelySeeds(name: string, count: number): Iterable<number> {
  const recorded = readKillingSeeds().get(name);
  if (recorded === undefined) return;
  yield recorded;
  for (const seed of seedsOf(profileOf(recorded).name, 1, count)) if (seed !== recorded) yield seed;
}

/** Stores `seed` for the mutant `name`, and drops the seeds of mutants that no longer exist. */
export function recordKillingSeed(name: string, seed: number): void {
  const seeds = new Map(readKillingSeeds()).set(name, seed);
  const ordered = Object.fromEntries(MUTANTS.map((each) => [each.name, seeds.get(each.name)]));
  writeFileSync(FILE, `${JSON.stringify(ordered, undefined, 2)}\n`);
}
