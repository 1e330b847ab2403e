import { describe, expect, it } from 'vitest';
import { failure } from '../../../../src/base/errors.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import {
  acquireOf,
  responseOf,
  expectEqualStates,
  failureOf,
  get,
  granted,
  others,
  release,
  renew,
} from '../helpers.js';

describe('failover', () => {
  it("elects a leader within 500 ms after the leader's process dies, before an election timeout", async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const cluster = new MemoryCluster({ seed });
      const leader = await cluster.untilLeader();
      await cluster.run(500);
      cluster.kill(leader);
      const killedAt = cluster.now;
      await cluster.until('a new leader', () => cluster.leader() !== undefined);
      expect(cluster.now - killedAt, `seed ${seed}`).toBeLessThan(500);
    }
  });

  it('only delays a call at another node when the leader is killed', async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new MemoryCluster({ seed });
      const leader = await cluster.untilLeader();
      const [entry] = others(cluster, leader);
      if (entry === undefined) throw new Error('three nodes expected');
      const before = await granted(cluster, entry, acquireOf('before'));
      const call = cluster.call(entry, acquireOf('during'));
      await cluster.run(0.2 * seed);
      cluster.kill(leader);
      const answer = responseOf(await cluster.answered(call));
      expect(answer).toMatchObject({ type: 'acquire', outcome: { type: 'granted' } });
      expect(await renew(cluster, entry, before)).toEqual([{ type: 'live', ttlMs: 3_000 }]);
      const after = await granted(cluster, entry, acquireOf('after'));
      expect(after.token).toBeGreaterThan(before.token);
    }
  });

  it('serves a call that reaches the leader during a leadership transfer', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [to] = others(cluster, leader);
    const transfer = cluster.call(leader, { type: 'transferLeadership', to: undefined });
    const call = cluster.call(leader, acquireOf('d'));
    expect(responseOf(await cluster.answered(call))).toMatchObject({ outcome: { type: 'granted' } });
    const answer = responseOf(await cluster.answered(transfer));
    expect(answer.type === 'transferLeadership' && answer.leader).not.toBe(leader);
    expect(to).toBeDefined();
    expect(cluster.leader()).not.toBe(leader);
  });

  it('transfers leadership to the named node on a request at a follower', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [to, entry] = others(cluster, leader);
    const answer = responseOf(
      await cluster.answered(
        cluster.call(entry ?? '', { type: 'transferLeadership', to: cluster.node(to ?? '').member.node }),
      ),
    );
    expect(answer).toEqual({ type: 'transferLeadership', leader: to });
  });

  it('without a majority fails calls with NO_LEADER before their deadline, and grants nothing', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const lease = await granted(cluster, leader, acquireOf('d'));
    for (const other of others(cluster, leader)) cluster.kill(other);
    for (const timeoutMs of [1_000, 3_000, 10_000]) {
      const call = cluster.call(leader, acquireOf('e'), timeoutMs);
      const failure = failureOf(await cluster.answered(call));
      expect(failure.reason).toBe('NO_LEADER');
      expect((call.answeredAt ?? Infinity) - call.sentAt).toBeLessThan(timeoutMs);
    }
    const renewal = cluster.call(
      leader,
      { type: 'renew', leases: [{ domain: lease.domain, token: lease.token }] },
      2_000,
    );
    expect(failureOf(await cluster.answered(renewal)).reason).toBe('NO_LEADER');
    expect((await get(cluster, leader, 'd', 'local')).lease?.token).toBe(lease.token);
  });

  it('gives no stale response from a paused leader, and serves its calls elsewhere', async () => {
    const cluster = new MemoryCluster();
    const old = await cluster.untilLeader();
    const [entry] = others(cluster, old);
    if (entry === undefined) throw new Error('three nodes expected');
    const lease = await granted(cluster, entry, acquireOf('d'));
    cluster.pause(old);
    const waiting = cluster.call(entry, { type: 'renew', leases: [{ domain: lease.domain, token: lease.token }] });
    const lost = cluster.call(old, {
      type: 'verify',
      lease: { domain: lease.domain, token: lease.token },
      freshness: 'linearizable',
    });
    expect(responseOf(await cluster.answered(waiting))).toMatchObject({ results: [{ type: 'live' }] });
    expect((await release(cluster, entry, lease)).released).toBe(true);
    const next = await granted(cluster, entry, acquireOf('d'));
    cluster.resume(old);
    expect(responseOf(await cluster.answered(lost))).toMatchObject({
      outcome: { type: 'ended', ended: { reason: 'released', currentToken: next.token } },
    });
    await expectEqualStates(cluster);
  });

  it('completes accepted calls when the leader is asked to stop, and continues on the other nodes', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const call = cluster.call(leader, acquireOf('d'));
    cluster.dispatchTo(cluster.node(leader), { type: 'stop' });
    expect(responseOf(await cluster.answered(call))).toMatchObject({ outcome: { type: 'granted' } });
    await cluster.until('the node to stop', () => cluster.node(leader).running === undefined);
    const [entry] = others(cluster, leader);
    await granted(cluster, entry ?? '', acquireOf('e'));
  });

  it('parks calls at a node that lost all its peers, and serves them when one returns', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [one, two] = others(cluster, leader);
    cluster.kill(one ?? '');
    cluster.kill(two ?? '');
    await cluster.run(2_000);
    const call = cluster.call(leader, acquireOf('d'));
    await cluster.run(200);
    cluster.start(one ?? '');
    expect(responseOf(await cluster.answered(call))).toMatchObject({ outcome: { type: 'granted' } });
  });
});

describe('a call that was forwarded twice', () => {
  it('has an unknown outcome if the second attempt is rejected', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [entry = ''] = others(cluster, leader);
    const node = cluster.node(entry);
    // The leader's own responses are blocked.
    cluster.blockedLinks.add(`${leader}>${entry}`);
    const from = cluster.node(leader).member.node;
    const refusal = { type: 'failure', failure: failure('OVERLOADED', 'too much work') } as const;
    const once = cluster.call(entry, acquireOf('once'));
    await cluster.run(5);
    cluster.dispatchTo(node, { type: 'forwardResult', from, id: once.id, result: refusal });
    expect(failureOf(await cluster.answered(once)).outcome).toBe('not-done');
    const twice = cluster.call(entry, acquireOf('twice'));
    await cluster.run(5);
    cluster.dispatchTo(node, { type: 'forwardLost', node: from });
    await cluster.run(50);
    cluster.dispatchTo(node, { type: 'forwardResult', from, id: twice.id, result: refusal });
    expect(failureOf(await cluster.answered(twice)).outcome).toBe('unknown');
  });
});
