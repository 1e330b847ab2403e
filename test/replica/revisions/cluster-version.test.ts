import { describe, expect, it } from 'vitest';
import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { NodeId } from '../../../src/base/ids.js';
import { MemoryCluster } from '../../support/memory-cluster.js';
import { acquireOf, expectEqualStates, failureOf, granted } from '../helpers.js';
import { scene } from '../waiters/kit.js';

const OLD = { options: { maxClusterVersion: 1 } };

function versions(cluster: MemoryCluster) {
  return [...cluster.nodes.values()].flatMap(({ running }) => running?.replica.context.lease.clusterVersion ?? []);
}

function versionLines(cluster: MemoryCluster): string[] {
  const messages = [...cluster.nodes.values()].flatMap(({ logs }) => logs.map(({ message }) => message));
  return messages.filter((message) => message.includes('cluster version'));
}

async function upgrade(cluster: MemoryCluster, ...names: string[]) {
  for (const name of names) {
    cluster.kill(name);
    cluster.start(name, { maxClusterVersion: 2 });
    await cluster.run(3_000);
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

  it('rises when the last member is upgraded, and not before', async () => {
    const { cluster, leader, followers } = await scene(OLD);
    await upgrade(cluster, leader, followers[0]);
    await granted(cluster, leader, acquireOf('d'));
    expect(versions(cluster)).toEqual([1, 1, 1]);
    await upgrade(cluster, followers[1]);
    expect(versions(cluster)).toEqual([2, 2, 2]);
    expect(versionLines(cluster)).toEqual([expect.stringContaining('members can no longer go back')]);
    await expectEqualStates(cluster);
  });

  it('stays while an upgraded member is down, because it may return with the old release', async () => {
    const { cluster } = await scene(OLD);
    await upgrade(cluster, 'n1', 'n2');
    cluster.kill('n1');
    await upgrade(cluster, 'n3');
    await granted(cluster, 'n2', acquireOf('d'));
    expect(versions(cluster)).toEqual([1, 1]);
  });

  it('waits for a learner too', async () => {
    const { cluster, leader } = await scene(OLD);
    cluster.join('n4');
    await addN4(cluster, leader);
    await upgrade(cluster, 'n1', 'n2', 'n3');
    expect(versions(cluster)).toEqual([1, 1, 1, 1]);
    await upgrade(cluster, 'n4');
    expect(versions(cluster)).toEqual([2, 2, 2, 2]);
  });

  it('keeps out a new member that does not support it', async () => {
    const { cluster } = await scene(OLD);
    await upgrade(cluster, 'n1', 'n2', 'n3');
    cluster.join('n4');
    const { reason, message } = failureOf(await addN4(cluster, await cluster.untilLeader()));
    expect(reason).toBe('MEMBER_REFUSED');
    expect(message).toContain('supports cluster version 1, but the cluster is at 2: upgrade it first');
  });
});
