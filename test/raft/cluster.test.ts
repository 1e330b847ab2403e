import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Cluster, type Coverage, type Extras } from './cluster.js';

/** Runs one seed. Any error includes the seed in its message. */
function run(size: number, seed: number, extras: Extras = {}): Cluster {
  const cluster = new Cluster(size, seed, extras);
  try {
    cluster.disturb(1_500);
    cluster.recover();
    cluster.disturb(500);
    cluster.recover();
  } catch (error) {
    throw new Error(`${size} members, seed ${seed}: ${String(error)}`, { cause: error });
  }
  return cluster;
}

const NOTHING: Coverage = {
  leaders: 0,
  commits: 0,
  crashes: 0,
  snapshots: 0,
  installs: 0,
  confirmed: 0,
  handovers: 0,
  changes: 0,
};

function add(sum: Coverage, coverage: Coverage): void {
  for (const name of Object.keys(sum) as (keyof Coverage)[]) sum[name] += coverage[name];
}

describe('a cluster with crashes and with lost, duplicated and reordered messages', () => {
  it.each([
    [1, 20],
    [3, 100],
    [5, 60],
  ])(
    'keeps every invariant and recovers (size %i)',
    (size, seeds) => {
      const met = { ...NOTHING };
      for (let seed = 1; seed <= seeds; seed++) add(met, run(size, seed).coverage);
      // Each kind of event must occur once per seed on average. A run without these events would prove nothing.
      for (const [name, times] of Object.entries(met)) {
        const never = name === 'changes' || (size === 1 && ['installs', 'handovers'].includes(name));
        expect(times, name).toBeGreaterThanOrEqual(never ? 0 : seeds);
      }
    },
    120_000,
  );

  it('keeps every invariant and recovers while its membership changes', () => {
    const met = { ...NOTHING };
    const runs = 100;
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 7 }), fc.nat(), (size, seed) => {
        add(met, run(size, seed, { changing: true }).coverage);
      }),
      { numRuns: runs },
    );
    for (const [name, times] of Object.entries(met)) expect(times, name).toBeGreaterThanOrEqual(runs);
  }, 120_000);

  it('runs identically for the same seed', () => {
    const [one, other] = [run(3, 7, { hashed: true }), run(3, 7, { hashed: true })];
    expect(one.hashes).toEqual(other.hashes);
    expect(run(3, 8, { hashed: true }).hashes).not.toEqual(one.hashes);
  });
});
