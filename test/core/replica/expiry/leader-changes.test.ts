/** A dead holder's lease ends despite leader changes, and never early. All times are virtual. */
import { describe, expect, it } from 'vitest';
import type { Domain } from '../../../../src/base/ids.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, granted, others, renew } from '../helpers.js';
import { scene } from '../waiters/kit.js';
import { runOf } from '../../../support/gate.js';

const MINUTE_MS = 60_000;
/** Slow timeouts, so that hours of virtual time need few messages. */
const SLOW = { options: { heartbeatMs: 5_000, electionMinMs: 15_000, electionMaxMs: 30_000, tickMs: 1_000 } };

function expiries(cluster: MemoryCluster) {
  return [...cluster.nodes.values()].flatMap(({ logs }) => logs.filter(({ message }) => message === 'lease expired'));
}

function isHeld(cluster: MemoryCluster, domain = 'd') {
  const contexts = [...cluster.nodes.values()].flatMap(({ running }) => running?.replica.context ?? []);
  const newest = contexts.reduce((best, each) => (each.applied > best.applied ? each : best));
  return newest.lease.leases.has(domain as Domain);
}

async function transfer(cluster: MemoryCluster) {
  await cluster.until('a leader', () => cluster.leader() !== undefined);
  const leader = cluster.leader() ?? '';
  await cluster.answered(cluster.call(leader, { type: 'transferLeadership', to: undefined }));
}

/** Repeats `change` with a pause until `d` is free or `limitMs` has passed. Returns the time that has passed. */
async function timeToEnd(cluster: MemoryCluster, pauseMs: number, limitMs: number, change: () => Promise<void>) {
  const from = cluster.now;
  while (isHeld(cluster) && cluster.now - from < limitMs) {
    const until = cluster.now + pauseMs;
    while (isHeld(cluster) && cluster.now < until) await cluster.run(Math.min(until - cluster.now, pauseMs / 50));
    if (isHeld(cluster)) await change();
  }
  return cluster.now - from;
}

describe('with leadership transfers', () => {
  // Transfers without a real pause are the costly ones to simulate.
  for (const pauseMs of [0, 7, 300, 3_000, 3_900, 4_100, 4_900])
    it(`every ${pauseMs} ms, a 10 s lease ends within 17 s`, runOf({ full: pauseMs < 300 }), async () => {
      const { cluster, leader } = await scene();
      await granted(cluster, leader, acquireOf('d', { ttlMs: 10_000 }));
      const tookMs = await timeToEnd(cluster, pauseMs, 30_000, () => transfer(cluster));
      expect(tookMs).toBeGreaterThan(10_000);
      expect(tookMs).toBeLessThan(17_000);
    });

  it('that come from restarts of the leader, the lease ends within the same bound', async () => {
    const { cluster, leader } = await scene();
    await granted(cluster, leader, acquireOf('d', { ttlMs: 10_000 }));
    const tookMs = await timeToEnd(cluster, 700, 30_000, async () => {
      const node = cluster.node(await cluster.untilLeader());
      cluster.dispatchTo(node, { type: 'stop' });
      await cluster.until('the stop', () => node.running === undefined);
      cluster.start(node.member.node);
    });
    expect(tookMs).toBeGreaterThan(10_000);
    expect(tookMs).toBeLessThan(17_000);
  });

  it('a holder that renews keeps its lease, and has a full TTL after its last renewal', async () => {
    const { cluster, leader } = await scene();
    const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: 3_000 }));
    for (let i = 0; i < 30; i++) {
      await transfer(cluster);
      await cluster.run(300);
      if (i % 3 === 2) expect(await renew(cluster, leader, lease)).toMatchObject([{ type: 'live' }]);
    }
    expect(await timeToEnd(cluster, 300, 30_000, () => transfer(cluster))).toBeGreaterThan(3_000);
    expect(expiries(cluster)).toHaveLength(1);
  });

  it('a lease that was renewed recently costs no entry', async () => {
    const { cluster, leader } = await scene();
    await cluster.run(10);
    await granted(cluster, leader, acquireOf('d', { ttlMs: 10_000 }));
    await cluster.run(3_400);
    await transfer(cluster);
    expect(cluster.replica(leader).context.lease.leases.get('d' as Domain)?.version).toBe(0);
  });

  it('more leases than fit into one step are all checkpointed', async () => {
    const { cluster, leader } = await scene({ options: { timersPerTick: 7 } });
    for (let i = 0; i < 3_000; i++) cluster.call(leader, acquireOf(`d${i}`, { ttlMs: 60_000 }));
    await cluster.run(25_000);
    await transfer(cluster);
    const { leases } = cluster.replica(others(cluster, leader)[0] ?? '').context.lease;
    expect([...leases.values()].filter(({ checkpointLeftMs }) => checkpointLeftMs !== undefined)).toHaveLength(3_000);
  });
});

describe('with crashes', () => {
  it('of the leader, a checkpointed lease loses no time', async () => {
    const { cluster, leader } = await scene();
    await granted(cluster, leader, acquireOf('d', { ttlMs: 10_000 }));
    const tookMs = await timeToEnd(cluster, 9_000, 30_000, async () => {
      cluster.kill(leader);
      await cluster.untilLeader();
    });
    expect(tookMs).toBeGreaterThan(10_000);
    expect(tookMs).toBeLessThan(10_500);
  });

  it('of the whole cluster, each adds at most ten minutes to a long lease', async () => {
    const cluster = new MemoryCluster(SLOW);
    await cluster.until('a leader', () => cluster.leader() !== undefined, 5 * MINUTE_MS);
    await granted(cluster, cluster.leader() ?? '', acquireOf('d', { ttlMs: 120 * MINUTE_MS }), MINUTE_MS);
    let crashes = 0;
    const tookMs = await timeToEnd(cluster, 49 * MINUTE_MS, 300 * MINUTE_MS, async () => {
      crashes++;
      for (const name of cluster.nodes.keys()) cluster.kill(name);
      for (const name of cluster.nodes.keys()) cluster.start(name);
      await cluster.until('a leader', () => cluster.leader() !== undefined, 5 * MINUTE_MS);
    });
    expect(crashes).toBe(2);
    expect(tookMs).toBeGreaterThan(120 * MINUTE_MS);
    expect(tookMs).toBeLessThan((1.01 * 120 + crashes * 11) * MINUTE_MS);
  });
});
