/** A short version of `npm run sim`. It checks that a few seeds are clean and deterministic. */
import { afterAll, expect, it } from 'vitest';
import { profileOf } from './profiles/draw.js';
import { bundle, removeBundles } from './runner/bundle.js';
import type { Patch } from './runner/patch.js';
import { numbers, Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';

/** Adds a parameter, a kind of fault and a client that have no effect. Each draws before the existing ones. */
const UNUSED_SOURCES: readonly Patch[] = [
  {
    file: 'test/suites/sim/parameters.ts',
    text: 'const nodes =',
    replacement: "chance(of('unused'), 500); const nodes =",
  },
  { file: 'test/suites/sim/faults/kinds.ts', text: "['kill', 6],", replacement: "['star', 0], ['kill', 6]," },
  {
    file: 'test/suites/sim/clients/clients.ts',
    text: 'const workerHosts =',
    replacement: "this.#createHost('unused', (ports) => new RawClient(ports)); const workerHosts =",
  },
];

const workers = [new Worker(await bundle(ENTRY)), new Worker(await bundle(ENTRY, UNUSED_SOURCES))] as const;
afterAll(() => {
  for (const worker of workers) worker.close();
  removeBundles();
});

// Only one worker runs these seeds. State that leaks from one run into the next then makes the two workers differ.
it.each([4, 5, 6, 7, 8, 9, 10])('seed %i is clean', async (seed) => {
  expect((await workers[0].run(seed)).failure).toBeUndefined();
});

it.each([
  'general',
  'bootstrap',
  'transfer',
  'disks',
  'endings',
  'members',
  'elections',
  'snapshots',
  'minimum holds',
  'readers',
  'takeover',
  'deposed leader woken and asked',
  'restored beside the old cluster',
])('a seed of the profile "%s" is clean, and runs identically beside new sources of randomness', async (name) => {
  const seed = [...numbers(11, 2_000)].find((each) => profileOf(each).name === name) ?? expect.unreachable();
  const options = { trace: true, stretch: 1 };
  const [first, second] = await Promise.all([workers[0].run(seed, options), workers[1].run(seed, options)]);
  expect(first.failure, `seed ${seed}`).toBeUndefined();
  expect(second).toEqual(first);
});
