/** The memory quota, the limit on open calls, and the buffers that are sized from the quota. */
import { expect, it } from 'vitest';
import type { LeaseView } from '../../../../src/base/api.js';
import type { BootId } from '../../../../src/base/ids.js';
import { MIN_MEMORY_QUOTA_BYTES } from '../../../../src/base/limits.js';
import { memoryQuota } from '../../../../src/server/config/replica-options.js';
import { footprintOf } from '../../../../src/core/replica/watch/changes.js';
import { MANY_PAIRS } from '../../../support/largest.js';
import type { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, responseOf, failureOf, granted, release, renew } from '../helpers.js';
import { heldScene, scene, WAITING } from '../waiters/kit.js';
import { bufferedSize } from '../watch/kit.js';

const QUOTA = MIN_MEMORY_QUOTA_BYTES;
const SMALL = { options: { memoryQuotaBytes: QUOTA } };
const MIB = 1024 * 1024;
const large = (domain: string) => acquireOf(domain, { ttlMs: 600_000, metadata: MANY_PAIRS });

/** Takes large leases until one is rejected. */
async function fill(cluster: MemoryCluster, node: string) {
  const leases: LeaseView[] = [];
  while (leases.length < 100) {
    const result = await cluster.answered(cluster.call(node, large(`fill/${leases.length}`)));
    if (result.type === 'failure') return { leases, failure: result.failure };
    const answer = responseOf(result);
    if (answer.type !== 'acquire' || answer.outcome.type !== 'granted') expect.fail(answer.type);
    leases.push(answer.outcome.lease);
  }
  return expect.fail('no acquire was rejected');
}

async function alarmsOf(cluster: MemoryCluster, node: string): Promise<string> {
  await cluster.run(200);
  const answer = responseOf(await cluster.answered(cluster.call(node, { type: 'getStatus' })));
  return answer.type === 'getStatus' ? answer.alarms.join('\n') : expect.fail(answer.type);
}

it('at the quota new leases and waiters are rejected, and holders go on', async () => {
  const { cluster, leader, followers } = await scene(SMALL);
  const first = large('first');
  const lease = await granted(cluster, leader, first);
  const { leases, failure } = await fill(cluster, followers[0]);
  expect(failure).toMatchObject({ reason: 'QUOTA_EXCEEDED', outcome: 'not-done' });
  expect(failure.message).toContain(`the memory quota of node ${leader} is ${QUOTA}`);
  const waiter = await cluster.answered(cluster.call(leader, { ...large('first'), ...WAITING }));
  expect(failureOf(waiter).reason).toBe('QUOTA_EXCEEDED');
  expect(await renew(cluster, leader, lease)).toMatchObject([{ type: 'live' }]);
  expect((await granted(cluster, leader, first)).token).toBe(lease.token);
  for (const node of [leader, ...followers]) expect(await alarmsOf(cluster, node)).toContain('memory quota');

  for (const each of leases) expect((await release(cluster, leader, each)).released).toBe(true);
  await granted(cluster, leader, large('later'));
  for (const node of [leader, ...followers]) expect(await alarmsOf(cluster, node)).toBe('');
});

it('acquires that are not yet committed count against the quota', async () => {
  const { cluster, leader, followers } = await scene(SMALL);
  cluster.diskMs = [100, 100];
  const calls = [leader, ...followers].flatMap((node) =>
    Array.from({ length: 20 }, (_, at) => cluster.call(node, large(`${node}/${at}`))),
  );
  await cluster.until('all responses', () => calls.every(({ result }) => result !== undefined));
  const { lease, leadership, memory } = cluster.replica(leader).context;
  expect(lease.footprint).toBeGreaterThan(0.9 * QUOTA);
  expect(lease.footprint).toBeLessThanOrEqual(QUOTA);
  expect([leadership?.proposedFootprint, memory.callFootprint]).toEqual([0, 0]);
});

it('the smallest member limits the cluster, also while it is down, until it is removed', async () => {
  const { cluster, leader, followers } = await scene();
  const { member } = cluster.node(followers[0]);
  const hello = {
    type: 'hello',
    ...member,
    boot: 'b'.repeat(32) as BootId,
    format: 2,
    memoryQuotaBytes: QUOTA,
  } as const;
  cluster.dispatchTo(cluster.node(leader), hello);
  cluster.kill(member.node);
  expect((await fill(cluster, leader)).failure.message).toContain(`the memory quota of node ${member.node}`);
  const change = { type: 'remove', node: member.node } as const;
  await cluster.answered(cluster.call(leader, { type: 'changeMembers', change, force: false }));
  await cluster.run(1_000);
  await granted(cluster, leader, large('later'));
});

it('a flood of calls for one waiter is limited, and leaves room for a renewal', async () => {
  const { cluster, leader, lease } = await heldScene(SMALL);
  const waiter = { ...large('d'), ...WAITING };
  cluster.call(leader, waiter, 100_000);
  await cluster.run(100);
  const calls = Array.from({ length: 100 }, () => cluster.call(leader, waiter, 100_000));
  await cluster.run(500);
  const rejected = calls.flatMap(({ result }) => (result === undefined ? [] : [failureOf(result).reason]));
  expect(new Set(rejected)).toEqual(new Set(['OVERLOADED']));
  expect(cluster.replica(leader).context.memory.callFootprint).toBeLessThan(QUOTA);
  expect(await renew(cluster, leader, lease)).toMatchObject([{ type: 'live' }]);
});

it('the watch history counts the heap of the ended leases that it keeps alive', async () => {
  const { cluster, leader } = await scene(SMALL);
  for (let round = 0; round < 60; round++) await release(cluster, leader, await granted(cluster, leader, large('d')));
  const { ring } = cluster.replica(leader).context.watch;
  // By their encoded size all 120 revisions would fit.
  expect(ring.end - ring.positionOf(ring.oldest)).toBeLessThan(70);
  expect(bufferedSize(ring, footprintOf)).toBeLessThanOrEqual(QUOTA);
});

it.each([
  { configured: 0, heapMiB: 4_096, quotaMiB: 1_280 },
  { configured: 0, heapMiB: 256, quotaMiB: 16 },
  { configured: 0, heapMiB: 64, quotaMiB: 8 },
  { configured: 100 * MIB, heapMiB: 4_096, quotaMiB: 100 },
])('a heap of $heapMiB MiB and the setting $configured give $quotaMiB MiB', ({ configured, heapMiB, quotaMiB }) => {
  expect(memoryQuota(configured, heapMiB * MIB)).toBe(quotaMiB * MIB);
});
