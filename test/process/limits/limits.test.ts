/** Tests changes to the replicated limits while the cluster runs. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { ChangeLimitsAnswer } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import type { LimitsChange, SharedLimits } from '../../../src/base/shared-limits.js';
import { until } from '../../support/until.js';
import { ProcessCluster, type ProcessNode } from '../harness/cluster.js';

const FIRST = { queueLimit: 2, leasesPerPrincipal: 2, waitersPerPrincipal: 9 };
const NONE: SharedLimits = { ...FIRST, prefixQuotas: [] };
const ALARM = "the limits configured on this node differ from the cluster's, which take precedence";

/** Acquires a lease for a minute. Returns the outcome, or the reason or message of the rejection. */
async function acquire(cluster: ProcessCluster, node: ProcessNode, domain: string, waitMs = 0): Promise<string> {
  const call = {
    type: 'acquire',
    domain: domain as Domain,
    requestId: randomUUID() as string as RequestId,
    holder: 'test',
    ttlMs: 60_000,
    waitMs,
    metadata: [],
    coolDownMs: 0,
    slots: 1,
    seenRevision: ZERO_REVISION,
  } as const;
  try {
    // A waiter's call is held until just before its deadline, so only that deadline is short.
    const { outcome } = (await cluster.call(node, call, waitMs > 0 ? 1_500 : 20_000)).answer;
    return outcome.type === 'notGranted' ? outcome.reason : outcome.type;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

async function change(cluster: ProcessCluster, node: ProcessNode, limits: LimitsChange): Promise<ChangeLimitsAnswer> {
  return (await cluster.call(node, { type: 'changeLimits', change: limits })).answer;
}

async function limitsOf(cluster: ProcessCluster, node: ProcessNode): Promise<SharedLimits | undefined> {
  return (await cluster.status(node)).limits;
}

it('limits can be raised or lowered below use at any node, and survive a failover and a restart', async () => {
  await using cluster = await ProcessCluster.started({ config: FIRST });
  await cluster.untilAllServe();
  const leader = await cluster.untilLeader();
  const follower = cluster.other(leader);
  expect(await limitsOf(cluster, follower)).toEqual(NONE);
  for (const domain of ['a', 'b']) expect(await acquire(cluster, leader, domain)).toBe('granted');
  expect(await acquire(cluster, leader, 'c')).toContain('reached its limit of leases and waiters: 2');

  // Raise the limit through a follower. The rejected acquire now succeeds.
  const raised = { ...NONE, leasesPerPrincipal: 3 };
  expect(await change(cluster, follower, { leasesPerPrincipal: 3 })).toMatchObject({ before: NONE, after: raised });
  expect(await acquire(cluster, leader, 'c')).toBe('granted');
  // Lower the limit below the current use. Existing leases stay, and new ones are rejected.
  const lowered = { ...raised, leasesPerPrincipal: 1, prefixQuotas: [{ prefix: 'x/', leases: 0, waiters: 0 }] };
  const lower = { leasesPerPrincipal: 1, prefixQuotas: lowered.prefixQuotas };
  expect(await change(cluster, leader, lower)).toMatchObject({ before: raised, after: lowered });
  expect(await change(cluster, follower, lower)).toMatchObject({ before: lowered, after: lowered });
  for (const domain of ['a', 'b', 'c']) expect(await acquire(cluster, leader, domain)).toBe('held');
  expect(await acquire(cluster, leader, 'd')).toContain('reached its limit of leases and waiters: 1');
  await expect(change(cluster, follower, { leasesPerPrincipal: 0, queueLimit: 1_000_000_001 })).rejects.toThrow(
    /queue_limit is 1000000001; .*leases_per_principal is 0; it must be from 1/,
  );

  // Every node reports that its configuration differs. The leader logs the caller that made the change.
  for (const node of cluster.nodes) {
    await until('the new limits everywhere', async () => (await limitsOf(cluster, node))?.leasesPerPrincipal === 1);
    const [alarm] = (await cluster.status(node)).alarms;
    expect(alarm).toContain(`${ALARM}: leasesPerPrincipal 2, not 1; prefixQuotas none, not x/=0/0. Correct`);
    await until('a log line', () => node.log.includes(`${ALARM}: leasesPerPrincipal 2, not 1`));
  }
  await until('an audit line', () => leader.log.includes('"limits changed"'));
  const [line] = leader.log.split('\n').filter((each) => each.includes('"limits changed"'));
  expect(JSON.parse(line ?? '')).toMatchObject({
    level: 'audit',
    leasesPerPrincipal: '2 -> 3',
    queueLimit: '2',
    prefixQuotas: 'none',
    by: 'addr:127.0.0.1',
  });

  // The limits survive a change of leader and a restart of all nodes.
  await cluster.kill(leader);
  const next = await cluster.untilLeader();
  expect(await limitsOf(cluster, next)).toEqual(lowered);
  expect(await acquire(cluster, next, 'd')).toContain('reached its limit of leases and waiters: 1');
  await cluster.kill(...cluster.others(leader));
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.untilAllServe();
  for (const node of cluster.nodes) {
    await until('the limits after a restart', async () => (await limitsOf(cluster, node))?.leasesPerPrincipal === 1);
    expect(await limitsOf(cluster, node)).toEqual(lowered);
  }
  expect(await acquire(cluster, next, 'd')).toContain('reached its limit of leases and waiters: 1');
  // Restoring the configured limits clears the alarms.
  expect(await change(cluster, next, { leasesPerPrincipal: 2, prefixQuotas: [] })).toMatchObject({ after: NONE });
  for (const node of cluster.nodes) {
    await until('no alarm', async () => (await cluster.status(node)).alarms.length === 0);
  }
});
