/** Tests the replicated limits and quotas: from the configuration file to the client, and changed at run time. */
import { expect, it } from 'vitest';
import type { ChangeLimitsAnswer } from '../../../../src/base/api.js';
import type { LimitsChange, SharedLimits } from '../../../../src/base/shared-limits.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

const FIRST = { queueLimit: 2, leasesPerPrincipal: 2, waitersPerPrincipal: 9 };
const NONE: SharedLimits = { ...FIRST, prefixQuotas: [] };
const QUOTAS = {
  queueLimit: 1,
  leasesPerPrincipal: 5,
  waitersPerPrincipal: 1,
  prefixQuotas: [{ prefix: 'small/', leases: 1, waiters: 0 }],
};
const ALARM = "the limits configured on this node differ from the cluster's, which take precedence";

/** Acquires a lease for a minute. Returns the outcome, or the reason or message of the rejection. */
async function acquire(cluster: ProcessCluster, node: ProcessNode, domain: string, waitMs = 0): Promise<string> {
  const call = acquireOf(domain, { waitMs });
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

it('quotas from the bootstrap survive a restart, and a node with different settings raises an alarm', async () => {
  await using cluster = await ProcessCluster.started({ config: QUOTAS });
  let node = await cluster.untilLeader();
  const check = async (): Promise<void> => {
    expect(await acquire(cluster, node, 'e')).toContain(
      'addr:127.0.0.1 has reached its limit of leases and waiters: 5',
    );
  };
  expect(await acquire(cluster, node, 'small/a')).toBe('granted');
  expect(await acquire(cluster, node, 'small/b')).toContain('prefix small/ has reached its limit of leases: 1');
  expect(await acquire(cluster, node, 'small/a', 60_000)).toContain(
    'prefix small/ has reached its limit of waiters: 0',
  );
  for (const domain of ['a', 'b']) expect(await acquire(cluster, node, domain)).toBe('granted');
  expect(await acquire(cluster, node, 'a', 60_000)).toBe('queued');
  expect(await acquire(cluster, node, 'a', 60_000)).toBe('queue_full');
  expect(await acquire(cluster, node, 'c')).toBe('granted');
  await check();
  // The waiter counts against the limit while it is queued. Its caller does not poll again, so it is removed.
  await until('room for another lease', async () => (await acquire(cluster, node, 'd')) === 'granted');
  await check();
  expect((await cluster.status(node)).alarms).toEqual([]);

  const first = cluster.node();
  await cluster.kill(...cluster.nodes);
  await cluster.configure(first, { queueLimit: 7, prefixQuotas: [] });
  for (const each of cluster.nodes) cluster.start(each);
  node = await cluster.untilLeader();
  await check();
  const alarm =
    "the limits configured on this node differ from the cluster's, which take precedence: queueLimit 7, not 1; " +
    'prefixQuotas none, not small/=1/0. ' +
    "Correct the node's configuration, or run fencepost limits set";
  await until('a log line', () => first.log.includes(alarm));
  expect((await cluster.status(first)).alarms).toEqual([alarm]);
  for (const other of cluster.others(first)) expect((await cluster.status(other)).alarms).toEqual([]);
});
