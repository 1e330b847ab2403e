/** Simulated runs with size, memory and work limits so low that a few leases reach them. */
import { expect, it } from 'vitest';
import { bundle, removeBundles } from './runner/bundle.js';
import { Worker } from './runner/pool.js';
import { ENTRY } from './runner/sim.js';

/** `FENCEPOST_TIGHT_SEEDS` sets the number of seeds for a longer run. */
const SEEDS = Number(process.env['FENCEPOST_TIGHT_SEEDS'] ?? 12);
const TIGHT = { maxPageBytes: 400, memoryQuotaBytes: 12_000, stepBudget: 8 };

it(
  'the cluster stays safe and live when its limits are reached all the time',
  async ({ onTestFinished }) => {
    const worker = new Worker(await bundle(ENTRY));
    onTestFinished(() => {
      worker.close();
      removeBundles();
    });
    const reached = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      // REPLAY expects full List pages, and other checkers expect no deferred work, so only the checks for real harm apply.
      const { failure, counts } = await worker.run(seed, { replica: TIGHT, checkers: 'harm' });
      expect(failure, `seed ${seed}`).toBeUndefined();
      for (const name of Object.keys(counts)) if (/deferred$|^memory quota$/.test(name)) reached.add(name);
    }
    expect([...reached].sort()).toEqual([
      'memory quota',
      'other call deferred',
      'read deferred',
      'renewal or release deferred',
      'snapshot load deferred',
      'state hash deferred',
    ]);
  },
  SEEDS * 15_000,
);
