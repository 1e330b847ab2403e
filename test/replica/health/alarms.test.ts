/** An alarm ends when its cause is gone. */
import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { alarmRolledBack, REVISION_ALARM_MS } from '../../../src/replica/health/alarms.js';
import { acquireOf, granted } from '../helpers.js';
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
  cluster.kill(member.node);
  const change = { type: 'remove', node: member.node } as const;
  await cluster.answered(cluster.call(leader, { type: 'changeMembers', change, force: false }));
  await cluster.run(1_000);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it('the alarm about a client that has seen a higher revision ends when no such client calls any more', async () => {
  const { cluster, leader } = await scene({ options: { maxClusterVersion: 1 } });
  const { token } = await granted(cluster, leader, acquireOf('a'));
  await cluster.answered(cluster.call(leader, acquireOf('b', { seenRevision: (token + 1_000) as Revision })));
  await cluster.run(REVISION_ALARM_MS - 1_000);
  expect(await alarmsOf(cluster, leader)).toContain('a client has seen revision');
  await cluster.run(1_000);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it("a leader's alarm about its clock ends with its leadership", async () => {
  const { cluster, leader, followers } = await scene();
  const { context } = cluster.replica(leader);
  const transfer = cluster.call(leader, { type: 'transferLeadership', to: followers[0] as NodeId });
  await cluster.until('the leader to step down', () => {
    // The virtual clock is right, so each tick of the leader would clear the alarm.
    if (context.leadership !== undefined) context.alarms.set('headroom', 'ahead of the wall clock');
    return context.leadership === undefined;
  });
  await cluster.answered(transfer);
  expect(await alarmsOf(cluster, leader)).toBe('');
});
