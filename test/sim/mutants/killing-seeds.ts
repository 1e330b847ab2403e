/**
 * For each switch the seed that caught it when the gate last searched. Only a hint where to look first: the seed is run and
 * judged like any other, and where it no longer catches, the search begins at seed 1.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../runner/bundle.js';
import { SWITCHES } from './mutants.js';

const FILE = join(root, 'test/sim/mutants/killing-seeds.json');

/** Seeds by the name of the switch. */
export function readWitnesses(): ReadonlyMap<string, number> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>));
}

/** Keeps `seed` for the switch `name`, and forgets those of switches that there are no more. */
export function recordWitness(name: string, seed: number): void {
  const seeds = new Map(readWitnesses()).set(name, seed);
  const ordered = Object.fromEntries(SWITCHES.map((each) => [each.name, seeds.get(each.name)]));
  writeFileSync(FILE, `${JSON.stringify(ordered, undefined, 2)}\n`);
}
