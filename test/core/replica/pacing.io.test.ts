/** Expensive work is spread over steps. The tests count the work in a step; they do not time it. */
import { expect, it, vi } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import type { ClusterCall, ClusterSettings } from '../../support/cluster-node.js';
import { hashState } from '../../support/hash-state.js';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import { acquireOf, responseOf, expectEqualStates, granted, refOf } from './helpers.js';
import { scene } from './waiters/kit.js';

const LIST = { type: 'list', prefix: '', pageSize: 1_000, after: '', freshness: 'linearizable' } as const;

async function sendAll(cluster: MemoryCluster, node: string, calls: readonly Call[]): Promise<ClusterCall[]> {
  const sent = calls.map((call) => cluster.call(node, call));
  await cluster.until('all responses', () => sent.every(({ result }) => result !== undefined));
  return sent;
}

async function fill(cluster: MemoryCluster, node: string, count: number) {
  const calls = Array.from({ length: count }, (_, at) => acquireOf(`d/${at}`, { ttlMs: 600_000 }));
  await sendAll(cluster, node, calls);
  await cluster.run(200);
  return [...cluster.replica(node).context.lease.leases.values()].map(refOf);
}

async function filledScene(count: number, settings: ClusterSettings = {}) {
  const made = await scene(settings);
  return { ...made, leases: await fill(made.cluster, made.leader, count) };
}

/** The most calls that got their response at one moment, and so in one step. */
function mostAtOnce(calls: readonly ClusterCall[]): number {
  for (const { result } of calls) expect(result?.type).toBe('answer');
  return Math.max(...calls.map((one) => calls.filter(({ answeredAt }) => answeredAt === one.answeredAt).length));
}

it.each(['linearizable', 'local'] as const)('large %s Lists are served a few at a time', async (freshness) => {
  const { cluster, leader } = await filledScene(1_000);
  expect(mostAtOnce(await sendAll(cluster, leader, Array(20).fill({ ...LIST, freshness })))).toBeLessThanOrEqual(2);
});

it('large renewals are served a few at a time', async () => {
  const { cluster, leader, leases } = await filledScene(1_000);
  expect(mostAtOnce(await sendAll(cluster, leader, Array(20).fill({ type: 'renew', leases })))).toBeLessThanOrEqual(6);
});

it('a renewal waits behind neither reads nor acquires', async () => {
  const { cluster, leader, leases } = await filledScene(1_000);
  const lists = Array.from({ length: 20 }, () => cluster.call(leader, LIST));
  const acquires = Array.from({ length: 5_000 }, (_, at) => cluster.call(leader, acquireOf(`more/${at}`)));
  await sendAll(cluster, leader, [{ type: 'renew', leases: leases.slice(0, 1) }]);
  expect([lists.at(-1)?.result, acquires.at(-1)?.result]).toEqual([undefined, undefined]);
});

it('a flood of large renewals is limited, and a small one passes it', async () => {
  const { cluster, leader, leases } = await filledScene(1_000);
  const flood = Array.from({ length: 120 }, () => cluster.call(leader, { type: 'renew', leases }));
  const [small] = await sendAll(cluster, leader, [{ type: 'renew', leases: leases.slice(0, 1) }]);
  expect(small?.result?.type).toBe('answer');
  expect(flood[99]?.result).toBeUndefined();
  expect(flood[100]?.result).toMatchObject({ failure: { reason: 'OVERLOADED' } });
  await cluster.until('all responses', () => flood.every(({ result }) => result !== undefined));
  expect(cluster.replica(leader).context.memory.bulkElements).toEqual({ renew: 0, acquire: 0 });
});

it('a lease does not expire while its renewal waits for a later step', async () => {
  const { cluster, leader, leases } = await filledScene(1_000);
  const lease = await granted(cluster, leader, acquireOf('short', { ttlMs: 3_000 }));
  const { deadline } =
    cluster.replica(leader).context.leadership?.expiry.clock.timers.get(lease.domain) ?? expect.fail();
  await cluster.run(deadline - cluster.now - 1);
  // On a slow network few events arrive, so the backlog lasts for many ticks.
  cluster.latency = [20, 20];
  for (let call = 0; call < 90; call++) cluster.call(leader, { type: 'renew', leases });
  const renewal = cluster.call(leader, { type: 'renew', leases: [refOf(lease), ...leases.slice(0, 99)] });
  expect(responseOf(await cluster.answered(renewal))).toMatchObject({
    results: Array(100).fill({ type: 'live' }) as [],
  });
  expect(renewal.answeredAt).toBeGreaterThan(deadline + 20);
});

it('a deposed leader does not serve the reads that still wait', async () => {
  const { cluster, leader, followers } = await filledScene(1_000);
  const lists = Array.from({ length: 300 }, () => cluster.call(leader, { ...LIST, prefix: 'd' }));
  await cluster.until('the first response', () => lists[0]?.result !== undefined);
  cluster.partition(leader, ...followers);
  await cluster.until('all responses', () => lists.every(({ result }) => result !== undefined));
  expect(lists.at(-1)?.result).toMatchObject({ failure: { reason: 'NO_LEADER' } });
});

it('a large state is hashed over several steps, at the revision of the call', async () => {
  const { cluster, leader } = await filledScene(8_000);
  const { lease } = cluster.replica(leader).context;
  const before = { revision: lease.revision, hash: hashState(lease) };
  const [first, cancelled] = [0, 1].map(() => cluster.call(leader, { type: 'getStateHash' }));
  cluster.cancel(cancelled ?? expect.fail());
  await granted(cluster, leader, acquireOf('meanwhile', { ttlMs: 600_000 }));
  expect(first?.result).toBeUndefined();
  const after = { revision: lease.revision, hash: hashState(lease) };
  const second = cluster.call(leader, { type: 'getStateHash' });
  expect(responseOf(await cluster.answered(first ?? expect.fail()))).toMatchObject(before);
  expect(responseOf(await cluster.answered(second))).toMatchObject(after);
  expect(cluster.replica(leader).context.reads.open.size).toBe(0);
});

it('a member builds the state of a large snapshot over several steps, and serves its old state meanwhile', async () => {
  const { cluster, leader, followers } = await scene({ options: { snapshotAfterMs: 50, logKeepBytes: 500 } });
  const [away] = followers;
  cluster.kill(away);
  await fill(cluster, leader, 6_000);
  cluster.start(away);
  const { context } = cluster.replica(away);
  await cluster.until('the state to be built', () => context.snapshot.incoming?.loading !== undefined);
  const [list] = await sendAll(cluster, away, [{ ...LIST, freshness: 'local' }]);
  expect(list?.result).toMatchObject({ answer: { domains: [] } });
  await cluster.until('the snapshot to be installed', () => context.lease.leases.size === 6_000);
  await expectEqualStates(cluster);
});

it('the first entry after a snapshot visits no other lease', async () => {
  const { cluster, leader, followers } = await scene({ options: { snapshotAfterMs: 50, logKeepBytes: 500 } });
  const [away] = followers;
  cluster.kill(away);
  await fill(cluster, leader, 100);
  await cluster.until('a snapshot', () => cluster.replica(leader).context.snapshot.dirtySince === undefined);
  cluster.start(away);
  const { context } = cluster.replica(away);
  await cluster.until('the snapshot to be installed', () => context.lease.leases.size === 100);
  const scans = vi.spyOn(context.lease.leases, 'values');

  await granted(cluster, leader, acquireOf('next'));
  await cluster.until('the entry to be applied', () => context.lease.leases.size === 101);

  expect(scans).not.toHaveBeenCalled();
});
