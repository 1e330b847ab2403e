/** An alarm ends when its cause is gone. */
import { expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { notReadyReasons } from '../../../../src/server/monitoring/readiness.js';
import { backoff } from '../../../../src/core/raft/backoff.js';
import { alarmRolledBack } from '../../../../src/core/replica/health/alarms.js';
import { statusResponse } from '../../../../src/core/replica/reads/responses.js';
import { copyImage } from '../../../../src/testing/memory-image.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, failureOf, granted } from '../helpers.js';
import { alarmsOf } from '../revisions/kit.js';
import { scene } from '../waiters/kit.js';

it('the alarm about a rolled-back member lasts until that member is gone', async () => {
  const { cluster, leader, followers } = await scene();
  const { member } = cluster.node(followers[0]);
  const { context } = cluster.replica(leader);
  alarmRolledBack(context, member, 9, 5);
  expect(context.out.splice(0)).toMatchObject([{ type: 'log', level: 'error' }]);
  await cluster.run(5_000);
  expect(await alarmsOf(cluster, leader)).toContain(`the log of ${member.node} ends at 5`);
  const replace = { type: 'replace', node: member.node, peerAddress: undefined } as const;
  const result = await cluster.answered(cluster.call(leader, { type: 'changeMembers', change: replace, force: false }));
  expect(failureOf(result).message).toContain('start it with an empty one');
  cluster.kill(member.node);
  const change = { type: 'remove', node: member.node } as const;
  await cluster.answered(cluster.call(leader, { type: 'changeMembers', change, force: false }));
  await cluster.run(1_000);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it("a leader's alarm about its clock ends with its leadership", async () => {
  const { cluster, leader, followers } = await scene();
  const { context } = cluster.replica(leader);
  const transfer = cluster.call(leader, { type: 'transferLeadership', to: followers[0] as NodeId });
  await cluster.until('the leader to step down', () => {
    // The virtual clock is right, so each tick of the leader would clear the alarm.
    if (context.leadership !== undefined) context.health.alarms.set('headroom', 'ahead of the wall clock');
    return context.leadership === undefined;
  });
  await cluster.answered(transfer);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it.each([600, 1_500])('disks that sync in %i ms elect a leader, and raise an alarm until they recover', async (ms) => {
  const { cluster, leader, followers } = await scene();
  cluster.diskMs = [ms, ms];
  cluster.kill(leader);
  await cluster.run(30_000);
  const { raft } = cluster.replica(followers[0]).context;
  const { term } = raft.hard;
  for (const domain of ['a', 'b', 'c']) await granted(cluster, followers[0], acquireOf(domain, { ttlMs: 60_000 }));
  expect(raft.hard.term).toBe(term);
  expect(await alarmsOf(cluster, followers[0])).toContain('the disk is slow');
  cluster.diskMs = [1, 1];
  await cluster.run(5_000);
  await granted(cluster, followers[0], acquireOf('d'));
  expect(await alarmsOf(cluster, followers[0])).toBe('');
  expect(backoff(raft)).toBe(1);
});

it('a member that was started from a copy is never ready, even if an append precedes the proof', async () => {
  const { cluster, leader, followers } = await scene();
  await cluster.run(2_000);
  const node = cluster.node(followers[0]);
  const copy = copyImage(node.disk.image);
  await granted(cluster, leader, acquireOf('a'));
  await cluster.run(50);
  cluster.kill(followers[0]);
  node.disk.image = copy;
  cluster.start(followers[0]);
  const { context } = cluster.replica(followers[0]);
  await cluster.until('the append', () => context.raft.leader !== undefined);
  expect(notReadyReasons(context, cluster.replica(leader).context.applied)).toEqual([
    expect.stringContaining('not matched'),
  ]);
});

it('a leader reports the grant freeze from its election on', async () => {
  const cluster = new MemoryCluster({ freezeMs: 60_000 });
  cluster.diskMs = [100, 100];
  const leading = () =>
    [...cluster.nodes.keys()].map((name) => cluster.replica(name).context).filter(({ leadership }) => leadership);
  await cluster.until('an election', () => leading().length > 0);
  expect(leading().flatMap((context) => statusResponse(context).alarms)).toEqual([expect.stringContaining('frozen')]);
});
