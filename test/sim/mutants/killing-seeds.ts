/**
 * Stores the seed that last killed each mutant. A stored seed is only a hint: it is run and checked like any other. If
 * it no longer kills the mutant, the search starts again at seed 1.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../runner/bundle.js';
import { MUTANTS } from './mutants.js';

const FILE = join(root, 'test/sim/mutants/killing-seeds.json');

/** Returns the killing seeds by mutant name. */
export function readKillingSeeds(): ReadonlyMap<string, number> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>));
}

/** Stores `seed` for the mutant `name`, and drops the seeds of mutants that no longer exist. */
export function recordKillingSeed(name: string, seed: number): void {
  const seeds = new Map(readKillingSeeds()).set(name, seed);
  const ordered = Object.fromEntries(MUTANTS.map((each) => [each.name, seeds.get(each.name)]));
  writeFileSync(FILE, `${JSON.stringify(ordered, undefined, 2)}\n`);
}
