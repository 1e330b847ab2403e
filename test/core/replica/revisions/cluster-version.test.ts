import { describe, expect, it } from 'vitest';
import { BASELINE_CLUSTER_VERSION, LATEST_CLUSTER_VERSION } from '../../../../src/base/cluster-version.js';
import type { NodeId } from '../../../../src/base/ids.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, failureOf, granted } from '../helpers.js';
import { scene } from '../waiters/kit.js';

/** No member could apply this version, so the tests end when a leader proposes it. */
const NEXT = LATEST_CLUSTER_VERSION + 1;

function versions(cluster: MemoryCluster) {
  return [...cluster.nodes.values()].flatMap(({ running }) => running?.replica.context.lease.clusterVersion ?? []);
}

function versionLines(cluster: MemoryCluster): string[] {
  const messages = [...cluster.nodes.values()].flatMap(({ logs }) => logs.map(({ message }) => message));
  return messages.filter((message) => message.includes('cluster version'));
}

const proposesNext = (cluster: MemoryCluster) => versionLines(cluster).some((line) => line.includes('no longer go'));

function restartUpgraded(cluster: MemoryCluster, name: string) {
  cluster.kill(name);
  cluster.start(name, { maxClusterVersion: NEXT });
}

async function upgradeWithoutRise(cluster: MemoryCluster, ...names: string[]) {
  for (const name of names) {
    restartUpgraded(cluster, name);
    await cluster.run(3_000);
    expect(proposesNext(cluster)).toBe(false);
  }
}

function addN4(cluster: MemoryCluster, leader: string) {
  const change = { type: 'add', node: 'n4' as NodeId, peerAddress: 'n4:7201' } as const;
  return cluster.answered(cluster.call(leader, { type: 'changeMembers', change, force: false }));
}

describe('the cluster version', () => {
  it.each([1, 3])('of a new cluster of %i is the latest before the first grant', async (nodes) => {
    const cluster = new MemoryCluster({ nodes });
    await granted(cluster, 'n1', acquireOf('d'));
    expect(versions(cluster)).toContain(LATEST_CLUSTER_VERSION);
    expect(versionLines(cluster)).toEqual(['raising the cluster version of a new cluster']);
  });

  it('reaches the baseline while a member is down', async () => {
    const cluster = new MemoryCluster({ nodes: 3 });
    cluster.kill('n3');
    expect(await granted(cluster, 'n1', acquireOf('d', { shared: true }))).toHaveProperty('share');
    await cluster.run(100);
    expect(versions(cluster)).toEqual([BASELINE_CLUSTER_VERSION, BASELINE_CLUSTER_VERSION]);
  });

  it('rises further when the last member is upgraded, and not before', async () => {
    const { cluster, leader, followers } = await scene();
    await upgradeWithoutRise(cluster, leader, followers[0]);
    restartUpgraded(cluster, followers[1]);
    await cluster.until('the proposal', () => proposesNext(cluster));
  });

  it('stays while an upgraded member is down, because it may return with the old release', async () => {
    const { cluster } = await scene();
    await upgradeWithoutRise(cluster, 'n1', 'n2');
    cluster.kill('n1');
    await upgradeWithoutRise(cluster, 'n3');
    await granted(cluster, 'n2', acquireOf('d'));
  });

  it('waits for a learner too', async () => {
    const { cluster, leader } = await scene();
    cluster.join('n4');
    await addN4(cluster, leader);
    await upgradeWithoutRise(cluster, 'n1', 'n2', 'n3');
    restartUpgraded(cluster, 'n4');
    await cluster.until('the proposal', () => proposesNext(cluster));
  });

  it('keeps out a new member that does not support it', async () => {
    const { cluster, leader } = await scene();
    cluster.join('n4');
    cluster.kill('n4');
    cluster.start('n4', { maxClusterVersion: 8 });
    const { reason, message } = failureOf(await addN4(cluster, leader));
    expect(reason).toBe('MEMBER_REFUSED');
    expect(message).toContain('supports cluster version 8, but the cluster is at 10: upgrade it first');
  });
});
