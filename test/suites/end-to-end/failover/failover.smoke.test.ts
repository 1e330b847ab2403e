/** The short version of leader-kill.full.load.test.ts, for `npm test`. */
import { expect, it } from 'vitest';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { killRounds } from './kill-rounds.js';

it('three nodes lose no lease and repeat no token when the leader, then all nodes, are killed under load', async () => {
  await using cluster = await ProcessCluster.started();
  const load = await killRounds(cluster, { rounds: 2, allEvery: 2, wipe: false });
  expect(load.violations.slice(0, 10), cluster.logs()).toEqual([]);
  expect(load.grants).toBeGreaterThan(100);
  expect(load.kept.size).toBeGreaterThan(0);
});
