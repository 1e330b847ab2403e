/** Tests that leases survive a killed, replaced or paused leader, a restart of all nodes, and lost responses. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { LeaseRef } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import { type Client, connect, type Lease } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { WatchedClient } from '../../../support/processes/watched-client.js';
import { Work } from '../../../support/processes/work.js';

/** This TTL outlasts any failover, and is short enough for renewals in each round. */
const TTL_MS = 8_000;
const WAIT_MS = 60_000;

describe('a live lease', () => {
  let cluster: ProcessCluster;
  let admin: Client;
  beforeAll(async () => {
    cluster = await ProcessCluster.started();
    admin = connect({ endpoints: cluster.endpoints, holder: 'admin' });
  });
  afterAll(async () => {
    await admin.close();
    await cluster[Symbol.asyncDispose]();
  });

  /** Asserts that both the holder and the cluster consider these leases held. */
  async function expectKept(leases: readonly Lease[]): Promise<void> {
    for (const lease of leases) {
      expect(lease.signal.aborted, `${lease.domain}: ${String(lease.signal.reason)}\n${cluster.logs()}`).toBe(false);
      expect((await admin.get(lease.domain)).lease, lease.domain).toMatchObject({
        token: lease.token,
        holder: lease.holder,
      });
    }
  }

  it('is not lost when the leader is killed and replaced under load', async () => {
    const clients = await Promise.all(
      [1, 2, 3].map((at) => WatchedClient.of(cluster.nodes, { holder: `holder ${at}` })),
    );
    await using work = await Work.on(cluster.nodes);
    try {
      const held = await Promise.all(
        clients.flatMap((watched, at) =>
          Array.from({ length: 20 }, async (_, n) => ({
            watched,
            lease: await watched.client.acquire(`kept/${at}/${n}`, { ttlMs: TTL_MS }),
          })),
        ),
      );
      for (const change of ['kill', 'transfer', 'kill'] as const) {
        await cluster.untilAllServe();
        const leader = await cluster.untilLeader();
        if (change === 'kill') await cluster.kill(leader);
        else await handOver(leader);
        await cluster.untilLeader();
        const since = performance.now();
        const lives = ({ watched, lease }: (typeof held)[number]): boolean =>
          lease.signal.aborted || watched.confirmedAt(lease).monotonicMs > since;
        await until('every lease to be renewed by the next leader', () => held.every(lives));
        if (change === 'kill') cluster.start(leader);
      }
      await expectKept(held.map(({ lease }) => lease));
      await work.expectHealthy();
    } finally {
      await Promise.all(clients.map((watched) => watched[Symbol.asyncDispose]()));
    }
  });

  it('is kept, with its token, through a kill and restart of all nodes', async () => {
    await cluster.untilAllServe();
    await using watched = await WatchedClient.of(cluster.nodes, { holder: 'through restarts' });
    const names = Array.from({ length: 20 }, (_, at) => `restart/${at}`);
    // The TTL is long because a restart is slow on a busy machine.
    const leases = await Promise.all(names.map((name) => watched.client.acquire(name, { ttlMs: 30_000 })));
    await cluster.kill(...cluster.nodes);
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.untilAllServe();
    await expectKept(leases);
    const results = await Promise.all(leases.map(({ domain, token }) => admin.renew(domain, token)));
    expect(results.every(({ current }) => current)).toBe(true);
    const [first] = leases;
    await first?.release();
    const next = await watched.client.acquire('restart/0');
    expect(next.token).toBeGreaterThan(leases.reduce((most, { token }) => (token > most ? token : most), 0n));
  });

  it('keeps its token through a thousand renewals and a leadership transfer', async () => {
    await using lease = await admin.acquire('renewed', { ttlMs: TTL_MS });
    const { domain, token } = lease;
    const leader = await cluster.untilLeader();
    const { term } = await cluster.status(leader);
    for (let batch = 0; batch < 20; batch++) {
      const transfer = batch === 10 ? handOver(leader) : undefined;
      const results = await Promise.all(Array.from({ length: 50 }, () => admin.renew(domain, token)));
      expect(results).toEqual(Array.from({ length: 50 }, () => ({ current: true, ttlMs: TTL_MS })));
      await transfer;
    }
    expect((await cluster.status(await cluster.untilLeader())).term).toBeGreaterThan(term);
    expect(lease).toMatchObject({ token, state: 'held' });
    expect((await admin.get(domain)).lease?.token).toBe(token);
  });

  it('survives a paused leader that accepts connections but does not respond', async () => {
    const leader = await cluster.untilLeader();
    await using watched = await WatchedClient.of(cluster.nodes);
    const lease = await watched.client.acquire('beside', { ttlMs: TTL_MS });
    const silent = watched.proxies[cluster.nodes.indexOf(leader)]?.address;
    cluster.signal(leader, 'SIGSTOP');
    try {
      const since = performance.now();
      const fresh = await watched.client.acquire('beside/fresh', { ttlMs: TTL_MS });
      await until('a renewal elsewhere', () => lease.signal.aborted || watched.confirmedAt(lease).monotonicMs > since);
      expect(lease.signal.aborted).toBe(false);
      expect(fresh.signal.aborted).toBe(false);
      const after = watched.calls.filter(({ sent }) => sent.monotonicMs > since);
      expect(after.some(({ endpoint, reply }) => endpoint === silent && reply?.type !== 'answer')).toBe(true);
      expect(after.some(({ endpoint, reply }) => endpoint === silent && reply?.type === 'answer')).toBe(false);
    } finally {
      cluster.signal(leader, 'SIGCONT');
    }
    await cluster.untilLeader();
    await expectKept([lease]);
  });

  it('is granted once despite a lost response and a leader kill, and not again after its release', async () => {
    const leader = await cluster.untilLeader();
    await using watched = await WatchedClient.of(cluster.nodes);
    // This call opens the connection, so that only the acquire is in flight when responses are blocked.
    await watched.client.get('once');
    watched.blockResponses();
    const asked = watched.client.acquire('once', { ttlMs: 30_000 });
    let granted: bigint | undefined;
    await until('the grant', async () => (granted = (await admin.get('once')).lease?.token) !== undefined);
    await cluster.kill(leader);
    watched.heal();
    const lease = await asked;
    expect(lease.token).toBe(granted);
    const attempts = watched.callsOf('acquire');
    expect(attempts.length).toBeGreaterThan(1);
    expect(new Set(attempts.map(({ call }) => call.requestId)).size).toBe(1);
    await cluster.untilLeader();
    expect((await admin.get('once')).lease?.token).toBe(granted);
    await lease.release();
    cluster.start(leader);
    await cluster.untilAllServe();
    const [again] = attempts;
    if (again === undefined) throw new Error('an attempt expected');
    for (const node of cluster.nodes) {
      const { answer } = await cluster.callUntilSuccess(node, again.call);
      expect(answer.outcome).toMatchObject({
        type: 'ended',
        ended: { reason: 'released', lease: { domain: 'once', token: Number(granted) } },
      });
    }
    expect((await admin.get('once')).lease).toBeUndefined();
  });

  it('is not ended by a retried release of the previous lease', async () => {
    await cluster.untilLeader();
    await using watched = await WatchedClient.of(cluster.nodes);
    const old = await watched.client.acquire('again', { ttlMs: 30_000 });
    watched.blockResponses();
    const releasing = old.release();
    const next = await admin.acquire('again', { ttlMs: 30_000, waitMs: WAIT_MS });
    const since = performance.now();
    watched.heal();
    await releasing;
    const releases = watched.callsOf('release');
    expect(releases[0]?.sent.monotonicMs).toBeLessThan(since);
    const last = releases.at(-1);
    expect(last?.sent.monotonicMs).toBeGreaterThan(since);
    expect(last?.reply).toMatchObject({ type: 'answer', answer: { released: true } });
    // The release can be repeated at any node.
    for (const node of cluster.nodes) expect(await releasedAt(node, old)).toBe(true);
    expect(await admin.verify('again', next.token)).toMatchObject({ current: true });
    await expectKept([next]);
    await next.release();
  });

  /** Transfers leadership away from `leader`. It also succeeds if that node has lost its leadership otherwise. */
  async function handOver(leader: ProcessNode): Promise<void> {
    const call = { type: 'transferLeadership', to: undefined } as const;
    const leads = async (): Promise<boolean> =>
      (await cluster.status(leader).catch(() => undefined))?.role === 'leader';
    const handsOver = async (): Promise<boolean> => {
      await cluster.call(leader, call, 20_000).catch(() => undefined);
      return !(await leads());
    };
    await until('the hand-over', handsOver);
  }

  async function releasedAt(node: ProcessNode, { domain, token }: Lease): Promise<boolean> {
    const lease: LeaseRef = { domain: domain as Domain, token: Number(token) as Revision };
    return (await cluster.callUntilSuccess(node, { type: 'release', lease })).answer.released;
  }
});
