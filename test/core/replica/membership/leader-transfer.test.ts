import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, responseOf, failureOf, granted, others, renew } from '../helpers.js';

/** Starts a leadership transfer that cannot complete. It blocks proposals for one election timeout. */
async function stuckTransfer(
  before: (cluster: MemoryCluster, leader: string) => Promise<void>,
): Promise<{ cluster: MemoryCluster; leader: string; transfer: ReturnType<MemoryCluster['call']> }> {
  const cluster = new MemoryCluster();
  const leader = await cluster.untilLeader();
  await before(cluster, leader);
  const [to] = others(cluster, leader);
  const target = cluster.node(to ?? '');
  // The target still responds to some heartbeats, but its log cannot catch up.
  target.running?.store.stall();
  cluster.call(leader, acquireOf('behind'));
  await cluster.run(5);
  const transfer = cluster.call(leader, { type: 'transferLeadership', to: target.member.node });
  await cluster.run(5);
  return { cluster, leader, transfer };
}

describe('a leadership transfer that times out', () => {
  it('fails, and the calls that waited are served', async () => {
    const { cluster, leader, transfer } = await stuckTransfer(() => Promise.resolve());
    const call = cluster.call(leader, acquireOf('waits'));
    await cluster.run(300);
    expect(call.result).toBeUndefined();
    expect(failureOf(await cluster.answered(transfer)).reason).toBe('TRANSFER_FAILED');
    expect(responseOf(await cluster.answered(call))).toMatchObject({ outcome: { type: 'granted' } });
    expect(cluster.leader()).toBe(leader);
  });

  it('delays an expiry that falls due meanwhile, but does not lose it', async () => {
    let expiresAt = 0;
    const { cluster, leader } = await stuckTransfer(async (early, node) => {
      await granted(early, node, acquireOf('d', { ttlMs: 3_000 }));
      expiresAt = early.now + 3_000 * 1.01 + 100;
      await early.run(3_000 * 1.01 + 100 - 50);
    });
    await cluster.run(expiresAt - cluster.now + 100);
    const { lease } = cluster.replica(leader).context;
    expect([...lease.leases.keys()]).toContain('d');
    await cluster.until('expiry', () => ![...lease.leases.keys()].some((domain) => domain === 'd'), 1_000);
  });

  it('delays a renewal that needs a ClearCheckpoint, then confirms it', async () => {
    const { cluster, leader } = await stuckTransfer(async (early, node) => {
      await granted(early, node, acquireOf('d', { ttlMs: 10_000 }));
      await early.run(6_000);
    });
    const lease = [...cluster.replica(leader).context.lease.leases.values()].find(({ domain }) => domain === 'd');
    if (lease === undefined) throw new Error('the lease is gone');
    expect(lease.checkpointLeftMs).toBeDefined();
    expect(await renew(cluster, leader, lease)).toEqual([{ type: 'live', ttlMs: 10_000 }]);
    expect(
      [...cluster.replica(leader).context.lease.leases.values()].find(({ domain }) => domain === 'd')?.checkpointLeftMs,
    ).toBeUndefined();
  });
});

describe('a leader that is told to stop during a leadership transfer', () => {
  it('waits for that transfer', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [to] = others(cluster, leader);
    const target = cluster.node(to ?? '').member.node;
    const node = cluster.node(leader);
    const forwarded = {
      type: 'forwarded',
      from: target,
      term: cluster.replica(leader).context.raft.hard.term,
      principal: { name: 'addr:test', authenticated: false },
      timeoutMs: 1_000,
      longPollMs: 0,
    } as const;
    // The target lacks an entry, so the transfer takes a while.
    cluster.dispatchTo(node, { ...forwarded, id: 1_001, call: acquireOf('d') });
    cluster.dispatchTo(node, { ...forwarded, id: 1_002, call: { type: 'transferLeadership', to: target } });
    cluster.dispatchTo(node, { type: 'stop' });
    await cluster.until('the end of the leader', () => node.running === undefined);
    expect(cluster.replica(target).context.raft.role.type).toBe('leader');
  });
});

describe('the log of a leadership transfer that fails', () => {
  const levels = (cluster: MemoryCluster, node: string): string[] =>
    cluster
      .node(node)
      .logs.flatMap(({ level, message }) => (/not transferred|without transferring/.test(message) ? [level] : []));

  it('has a warning if the leader keeps running', async () => {
    const { cluster, leader, transfer } = await stuckTransfer(() => Promise.resolve());
    await cluster.answered(transfer);
    expect(levels(cluster, leader)).toEqual(['warn']);
  });

  it('has no warning if the leader is stopping', async () => {
    const { cluster, leader } = await stuckTransfer(() => Promise.resolve());
    cluster.dispatchTo(cluster.node(leader), { type: 'stop' });
    await cluster.until('the end of the leader', () => cluster.node(leader).running === undefined);
    expect(levels(cluster, leader)).toEqual(['info']);
  });
});
