/** Checks that seeds are deterministic. The gate checks one, and the full run one of each kind. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { profileOf } from './profiles/draw.js';
import { bundle, removeBundles } from './runner/bundle.js';
import type { Patch } from './runner/patch.js';
import { numbers, Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';
import { runOf } from '../../support/gate.js';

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

let workers: readonly [Worker, Worker];

beforeAll(async () => {
  workers = [new Worker(await bundle(ENTRY)), new Worker(await bundle(ENTRY, UNUSED_SOURCES))];
  // Only one worker runs this seed. State that leaks from one run into the next then makes the two workers differ.
  await workers[0].run(4);
});

afterAll(() => {
  for (const worker of workers) worker.close();
  removeBundles();
});

const PROFILES = [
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
];

for (const name of PROFILES)
  it(
    `a seed of the profile "${name}" is clean, and runs identically beside new sources of randomness`,
    runOf({ full: name !== 'general' }),
    async () => {
      const seed = [...numbers(11, 2_000)].find((each) => profileOf(each).name === name) ?? expect.unreachable();
      const options = { trace: true, stretch: 1 };
      const [first, second] = await Promise.all([workers[0].run(seed, options), workers[1].run(seed, options)]);
      expect(first.failure, `seed ${seed}`).toBeUndefined();
      expect(second).toEqual(first);
    },
  );

it('a run without client machines leaves out the faults of clients', async () => {
  const seed = 270_108_240;
  expect(profileOf(seed).name).toBe('history under wrong clocks');
  expect((await workers[0].run(seed)).failure).toBeUndefined();
});
