/** Simulated runs with size, memory and work limits so low that a few leases reach them. */
import { expect, it } from 'vitest';
import { runSeed } from './run.js';

/** `FENCEPOST_TIGHT_SEEDS` sets the number of seeds for a longer run. */
const SEEDS = Number(process.env['FENCEPOST_TIGHT_SEEDS'] ?? 16);
const TIGHT = { maxPageBytes: 400, memoryQuotaBytes: 12_000, stepBudget: 8 };

it(
  'the cluster stays safe and live when its limits are reached all the time',
  async () => {
    const reached = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      // The reference model expects all work in the step of its call, so only the checks for real harm apply.
      const { failure, counts } = await runSeed(seed, { replica: TIGHT, judges: 'harm' });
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
