import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Domain } from '../../../../src/base/ids.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

/** These tests use a stock client that calls one node and never retries. */
describe('a call at any node', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.started();
  });
  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
  });

  async function granted(node: ProcessNode, domain: string): Promise<number> {
    const { answer, header } = await cluster.call(node, acquireOf(domain), 20_000);
    expect(answer.outcome.type, `${domain} at ${node.name}`).toBe('granted');
    expect(header?.node).toBe(node.name);
    return answer.outcome.type === 'granted' ? answer.outcome.lease.token : 0;
  }

  it('gets a response that names the node, the leader and the revision', async () => {
    const leader = await cluster.untilLeader();
    for (const node of cluster.nodes) {
      const { header, answer } = await cluster.call(node, acquireOf(`who/${node.name}`));
      expect(header).toMatchObject({ cluster: 'test', node: node.name, leader: leader.name });
      expect(answer.outcome.type === 'granted' && answer.outcome.lease.token).toBe(header?.revision);
    }
  });

  it('is only delayed at a follower when the leader is killed', async () => {
    const leader = await cluster.untilLeader();
    const entry = cluster.other(leader);
    await granted(entry, 'kill/before');
    cluster.signal(leader, 'SIGKILL');
    // The node receives these calls while it still follows the dead leader, or while there is no leader.
    const tokens = await Promise.all(Array.from({ length: 20 }, (_, at) => granted(entry, `kill/${at}`)));
    expect(new Set(tokens).size).toBe(20);
    await leader.exited;
    cluster.start(leader);
    await cluster.untilAllServe();
  });

  it('is only delayed at the leader by a leadership transfer', async () => {
    const leader = await cluster.untilLeader();
    const transfer = cluster.call(leader, { type: 'transferLeadership', to: undefined });
    const tokens = await Promise.all(Array.from({ length: 20 }, (_, at) => granted(leader, `transfer/${at}`)));
    expect(new Set(tokens).size).toBe(20);
    const { answer } = await transfer;
    expect(answer.leader).not.toBe(leader.name);
    expect((await cluster.untilLeader()).name).toBe(answer.leader);
  });

  it('is only delayed at a leader that steps down', async () => {
    const leader = await cluster.untilLeader();
    const followers = cluster.others(leader);
    for (const node of followers) cluster.signal(node, 'SIGSTOP');
    const call = granted(leader, 'step-down');
    await until('the leader to step down', async () => (await cluster.status(leader)).role !== 'leader');
    for (const node of followers) cluster.signal(node, 'SIGCONT');
    expect(await call).toBeGreaterThan(0);
  });

  it('is only delayed at a leader that is paused and replaced, and returns no stale result', async () => {
    const leader = await cluster.untilLeader();
    const entry = cluster.other(leader);
    const token = await granted(entry, 'paused');
    cluster.signal(leader, 'SIGSTOP');
    const atOld = cluster.call(
      leader,
      { type: 'verify', lease: { domain: 'paused' as Domain, token: token as never }, freshness: 'linearizable' },
      30_000,
    );
    await until('another leader', async () => {
      const found = await cluster.status(entry);
      return found.leader !== undefined && found.leader !== leader.name;
    });
    const released = await cluster.call(entry, {
      type: 'release',
      lease: { domain: 'paused' as Domain, token: token as never },
    });
    expect(released.answer.released).toBe(true);
    cluster.signal(leader, 'SIGCONT');
    const { answer } = await atOld;
    expect(answer.outcome).toMatchObject({ type: 'ended', ended: { reason: 'released' } });
  });

  it('returns the same state hash', async () => {
    await cluster.untilLeader();
    await until('equal hashes', async () => {
      const hashes = await Promise.all(
        cluster.nodes.map(async (node) => (await cluster.call(node, { type: 'getStateHash' })).answer),
      );
      return new Set(hashes.map(({ revision, hash }) => `${revision} ${hash}`)).size === 1;
    });
  });

  it('succeeds at a follower while the leader stops on SIGTERM and exits with 0', async () => {
    const leader = await cluster.untilLeader();
    const entry = cluster.other(leader);
    cluster.signal(leader, 'SIGTERM');
    await Promise.all(Array.from({ length: 10 }, (_, at) => granted(entry, `stop/${at}`)));
    expect(await leader.exited, leader.log).toBe(0);
    cluster.start(leader);
    await cluster.untilAllServe();
  });
});
