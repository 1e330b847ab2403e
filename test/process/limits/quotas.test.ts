/** Tests quotas from the configuration file to the client, and a node whose settings differ from the cluster's. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import { until } from '../../support/until.js';
import { ProcessCluster, type ProcessNode } from '../harness/cluster.js';

const QUOTAS = {
  queueLimit: 1,
  leasesPerPrincipal: 5,
  waitersPerPrincipal: 1,
  prefixQuotas: [{ prefix: 'small/', leases: 1, waiters: 0 }],
};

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
