/** A domain stays closed until the minimum hold of its last lease has passed. All times are virtual. */
import { expect, it } from 'vitest';
import type { LeaseRef } from '../../../../src/base/api.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, expectEqualStates, granted } from '../helpers.js';
import { scene } from '../waiters/kit.js';

const HOLD_MS = 20_000;
const WITH_HOLD = { ttlMs: 10_000, minHoldMs: HOLD_MS };

async function release(cluster: MemoryCluster, { domain, token }: LeaseRef) {
  await cluster.answered(cluster.call(await cluster.untilLeader(), { type: 'release', lease: { domain, token } }));
}

/** Tries to acquire `d` until it is granted, and returns the time of that. */
async function nextGrantAt(cluster: MemoryCluster) {
  for (;;) {
    const result = await cluster.answered(cluster.call(await cluster.untilLeader(), acquireOf('d')));
    if (result.type === 'answer' && result.answer.type === 'acquire' && result.answer.outcome.type === 'granted')
      return cluster.now;
    await cluster.run(200);
  }
}

it.each<[string, number, (cluster: MemoryCluster, lease: LeaseRef) => Promise<unknown>]>([
  ['a release', 1_000, release],
  ['an expiry', 1_000, () => Promise.resolve()],
  [
    'a leader crash and a release',
    1_000,
    async (cluster, lease) => {
      cluster.kill(await cluster.untilLeader());
      await release(cluster, lease);
    },
  ],
  [
    'a restart of all members and a release',
    8_000,
    async (cluster, lease) => {
      for (const name of cluster.nodes.keys()) cluster.kill(name);
      for (const name of cluster.nodes.keys()) cluster.start(name);
      await release(cluster, lease);
    },
  ],
])('the hold counts from the grant, after %s', async (_, slackMs, end) => {
  const { cluster, leader } = await scene();
  const from = cluster.now;
  const lease = await granted(cluster, leader, acquireOf('d', WITH_HOLD));
  await cluster.run(6_000);
  await end(cluster, lease);
  const closedMs = (await nextGrantAt(cluster)) - from;
  expect(closedMs).toBeGreaterThanOrEqual(HOLD_MS);
  expect(closedMs).toBeLessThan(HOLD_MS + slackMs);
});

it('a lease that outlasts its hold frees the domain with its release', async () => {
  const { cluster, leader } = await scene();
  const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: 10_000, minHoldMs: 2_000 }));
  await cluster.run(2_100);
  await release(cluster, lease);
  expect((await granted(cluster, leader, acquireOf('d'))).token).toBeGreaterThan(lease.token);
});

it('a withdrawn grant starts no hold, because its job has not run', async () => {
  const { cluster, leader } = await scene();
  const call = acquireOf('d', WITH_HOLD);
  const lease = await granted(cluster, leader, call);
  await cluster.answered(cluster.call(leader, { type: 'withdraw', domain: call.domain, requestId: call.requestId }));
  expect((await granted(cluster, leader, acquireOf('d'))).token).toBeGreaterThan(lease.token);
});

it.each([
  ['frees the domain of a live lease at once', false],
  ['does not end the hold of a released lease', true],
])('a force-release %s', async (_, released) => {
  const { cluster, leader } = await scene();
  const from = cluster.now;
  const lease = await granted(cluster, leader, acquireOf('d', WITH_HOLD));
  if (released) await release(cluster, lease);
  const { domain, token } = lease;
  const result = await cluster.answered(cluster.call(leader, { type: 'forceRelease', domain, token, note: 'stuck' }));
  expect(result).toMatchObject({ answer: { released: !released } });
  expect((await nextGrantAt(cluster)) - from >= HOLD_MS).toBe(released);
});

it('a waiter keeps its hold through the handoff', async () => {
  const { cluster, leader } = await scene();
  const first = await granted(cluster, leader, acquireOf('d'));
  const waiting = cluster.call(leader, acquireOf('d', { ...WITH_HOLD, waitMs: 5_000 }));
  await cluster.run(100);
  await release(cluster, first);
  expect(await cluster.answered(waiting)).toMatchObject({ answer: { outcome: { lease: { minHoldMs: HOLD_MS } } } });
});

it.each([
  ['a clean stop of the only member', 1, 'stop', 2_000],
  ['a rolling restart', 3, 'stop', 2_000],
  ['a crash of all members', 3, 'kill', HOLD_MS / 2],
])('a hold carries on after %s, whether its lease is live or not', async (_, nodes, how, slackMs) => {
  for (const live of [true, false]) {
    const cluster = new MemoryCluster({ nodes });
    const leader = await cluster.untilLeader();
    const from = cluster.now;
    const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: 25_000, minHoldMs: HOLD_MS }));
    if (!live) await release(cluster, lease);
    await cluster.run(16_000);
    if (how === 'kill') for (const name of cluster.nodes.keys()) cluster.kill(name);
    for (const [name, node] of cluster.nodes) {
      cluster.dispatchTo(node, { type: 'stop' });
      await cluster.until('the stop', () => node.running === undefined);
      cluster.start(name);
      await cluster.run(300);
    }
    await release(cluster, lease);
    const closedMs = (await nextGrantAt(cluster)) - from;
    expect(closedMs).toBeGreaterThanOrEqual(HOLD_MS);
    expect(closedMs).toBeLessThan(HOLD_MS + slackMs);
  }
});

const ONE_LEASE = [{ leasesPerPrincipal: 1 }, { prefixes: [{ prefix: 'd', leases: 1, waiters: 1 }] }];

it.each(ONE_LEASE)('jobs that run one after another fit the quota %j', async (limits) => {
  const { cluster, leader } = await scene({ limits });
  for (const name of ['d1', 'd2', 'd3'])
    await release(cluster, await granted(cluster, leader, acquireOf(name, WITH_HOLD)));
  expect(cluster.replica(leader).context.lease.coolDowns.size).toBe(3);
});

it('an operator ends a hold, which hands the domain on and is audited; a retry ends no later hold', async () => {
  const { cluster, leader } = await scene();
  const lease = await granted(cluster, leader, acquireOf('d', WITH_HOLD));
  await release(cluster, lease);
  const token = cluster.replica(leader).context.lease.revision;
  const end = { type: 'forceRelease', domain: lease.domain, token, note: 'rerun', coolDown: true } as const;
  const waiter = acquireOf('d', { ...WITH_HOLD, waitMs: 5_000 });
  const waiting = cluster.call(leader, waiter);
  expect(await cluster.answered(cluster.call(leader, end))).toMatchObject({ answer: { released: true } });
  expect(await cluster.answered(waiting)).toMatchObject({ answer: { outcome: { type: 'granted' } } });
  await release(cluster, await granted(cluster, leader, waiter));
  expect(await cluster.answered(cluster.call(leader, end))).toMatchObject({ answer: { released: false } });
  expect(cluster.node(leader).logs.filter(({ message }) => message === 'cool-down ended')).toMatchObject([
    { level: 'audit', fields: { domain: 'd', by: 'addr:test', note: 'rerun' } },
  ]);
  await expectEqualStates(cluster);
});
