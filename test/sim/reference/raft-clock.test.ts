import { describe, expect, it } from 'vitest';
import { STATE_LIMITS, TICK_MS } from '../../../src/base/limits.js';
import type { Violation } from '../observation.js';
import { ObservedCluster } from './observed-cluster.js';
import { RefinementChecker } from './refinement.js';

describe('the clock of the refinement check', () => {
  // A timeout that is drawn and expires within one step is not visible afterwards, because a new one has replaced it.
  it('accepts a single-node leader that is paused and then campaigns at the first tick', async () => {
    const faults: Violation[] = [];
    const relation = new RefinementChecker((fault) => faults.push(fault));
    const options = { heartbeatMs: TICK_MS, electionMinMs: 3 * TICK_MS, electionMaxMs: 6 * TICK_MS };
    const cluster = new ObservedCluster(relation, { seed: 7, nodes: 1, limits: STATE_LIMITS, options });
    let attempt = 0;
    for (let round = 0; round < 20; round++) {
      await cluster.run(1_000);
      const { raft, leadership } = cluster.replica('n1').context;
      expect(leadership?.ready).toBeDefined();
      expect(raft.attempt).toBeGreaterThan(attempt);
      ({ attempt } = raft);
      cluster.pause('n1');
      await cluster.run(8 * TICK_MS + round);
      cluster.resume('n1');
    }
    expect(faults).toEqual([]);
  });
});
