import { expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { EVIDENCE_WAIT_MS } from '../../../../src/base/verdict.js';
import { statusResponse } from '../../../../src/core/replica/reads/responses.js';
import type { Event } from '../../../../src/core/replica/types.js';
import { acquireOf, granted } from '../helpers.js';
import { scene } from '../waiters/kit.js';

const DAMAGED: Event = { type: 'damaged', detail: '000005.ldb: a wrong checksum' };

it('the pause after a scrub grows with the store, but ends within a day', async () => {
  const { cluster, leader } = await scene({ options: { scrubPauseMs: 20_000 } });
  const pauseAfter = async (bytes: number) => {
    cluster.dispatchTo(cluster.node(leader), { type: 'scrubbed', bytes, error: undefined });
    await cluster.run(10);
    const { scrubAt = 0, scrubbedAt } = cluster.replica(leader).context.repair;
    return Math.round((scrubAt - scrubbedAt) / 1_000);
  };
  expect([await pauseAfter(1_000), await pauseAfter(200 * 1024 ** 2), await pauseAfter(1e12)]).toEqual([
    20, 1_024, 43_200,
  ]);
});

it('a cluster whose disks are all damaged keeps its leader, grants, and blames each disk', async () => {
  const { cluster, leader, followers } = await scene();
  for (const node of followers) cluster.dispatchTo(cluster.node(node), DAMAGED);
  await cluster.run(1_000);
  cluster.dispatchTo(cluster.node(leader), DAMAGED);
  const { term } = cluster.replica(leader).context.raft.hard;
  await cluster.run(EVIDENCE_WAIT_MS);
  await granted(cluster, leader, acquireOf('d'));
  const { context } = cluster.replica(leader);
  const { alarms, members } = statusResponse(context);
  expect(context.raft.hard.term).toBe(term);
  expect(alarms).toEqual([expect.stringContaining('the disk is damaged (000005.ldb: a wrong checksum)')]);
  expect(members.map(({ verdict }) => verdict?.condition)).toEqual(['damaged_disk', 'damaged_disk', 'damaged_disk']);
});

it('a rewrite waits while it could fill the disk', async () => {
  const { cluster, followers } = await scene({ options: { autoRepair: true, diskFloorBytes: 1_000 } });
  const node = followers[0] as NodeId;
  await granted(cluster, node, acquireOf('d'));
  cluster.dispatchTo(cluster.node(node), { type: 'diskFree', bytes: 1_001 });
  cluster.dispatchTo(cluster.node(node), DAMAGED);
  await cluster.run(2_000);
  expect(cluster.replica(node).context.repair).toMatchObject({
    damage: expect.any(String) as string,
    rewriting: undefined,
  });
});
