/** Shared leases as the clients of a cluster see them. All times are virtual. */
import { assert, expect, it } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import { acquire, acquireOf, expectEqualStates, granted, responseOf } from './helpers.js';
import { grantOf, heldScene, scene, type Scene, TTL_MS, wait, waiters } from './waiters/kit.js';

const READ = { shared: true, ttlMs: TTL_MS };
const domain = 'd' as Domain;
const freshness = 'linearizable';

async function ask({ cluster }: Scene, call: Call) {
  return responseOf(await cluster.answered(cluster.call(await cluster.untilLeader(), call)));
}

async function read({ cluster }: Scene, more = {}) {
  const { token, share } = await granted(cluster, await cluster.untilLeader(), acquireOf('d', { ...READ, ...more }));
  assert(share !== undefined);
  return { token, share };
}

it('readers keep one token until the domain is free, through expiries and restarts', async () => {
  const made = await scene();
  const { cluster } = made;
  const first = await read(made, { ttlMs: 5_000 });
  const second = await read(made);
  await cluster.run(40_000);
  for (const name of cluster.nodes.keys()) cluster.kill(name);
  for (const name of cluster.nodes.keys()) cluster.start(name);
  const third = await read(made);
  expect([second.token, third.token]).toEqual([first.token, first.token]);
  expect(await ask(made, { type: 'renew', leases: [first.share, second.share] })).toMatchObject({
    results: [{ ended: { reason: 'expired', currentToken: first.token } }, { type: 'live' }],
  });
  for (const { share } of [second, third]) await ask(made, { type: 'release', lease: share });
  expect((await read(made)).token).toBeGreaterThan(third.share.token);
  await expectEqualStates(cluster);
});

it('a shared domain has the time left of its longest share', async () => {
  const made = await scene();
  await read(made, { ttlMs: 5_000 });
  await read(made, { ttlMs: 600_000 });
  expect(await ask(made, { type: 'get', domain, freshness })).toMatchObject({
    leftMs: expect.closeTo(600_000, -5) as number,
  });
});

it('a handoff grants the readers up to the first writer, and the rest join when it leaves', async () => {
  const made = await heldScene();
  const { cluster, leader, lease, followers } = made;
  const early = [await wait(cluster, leader, 'a', READ), await wait(cluster, followers[0], 'b', READ)];
  const writer = await wait(cluster, leader, 'writer');
  const late = [await wait(cluster, leader, 'c', READ), await wait(cluster, followers[1], 'd', READ)];
  await ask(made, { type: 'release', lease });
  expect(await acquire(cluster, leader, acquireOf('d', READ))).toMatchObject({ reason: 'held' });
  expect(waiters(cluster)).toEqual(['writer', 'c', 'd']);
  await ask(made, { type: 'withdraw', domain, requestId: writer.acquire.requestId });
  const grants = [];
  for (const { call } of [...early, ...late]) grants.push(await grantOf(cluster, call));
  expect(grants.map(({ share }) => share?.domain)).toEqual(['d#0', 'd#1', 'd#2', 'd#3']);
  expect(new Set(grants.map(({ token }) => token)).size).toBe(1);
});

it("the readers' token shows as the domain's lease, and only an operator can end it", async () => {
  const made = await scene();
  const { token } = await read(made);
  const { share } = await read(made);
  const lease = { domain, token };
  const explained = { ended: { note: expect.stringContaining('release the share') as string } };
  expect(await ask(made, { type: 'release', lease })).toMatchObject(explained);
  expect(await ask(made, { type: 'renew', leases: [lease] })).toMatchObject({ results: [explained] });
  expect(await ask(made, { type: 'verify', lease, freshness })).toMatchObject({ outcome: { type: 'live' } });
  expect(await acquire(made.cluster, made.leader, acquireOf('d'))).toMatchObject({ reason: 'held', current: lease });
  const list = { type: 'list', prefix: '', after: '', pageSize: 9, freshness } as const;
  expect(await ask(made, list)).toMatchObject({ domains: [{ lease }, { domain: 'd#0' }, { lease: share }] });
  await ask(made, { type: 'forceRelease', ...lease, note: 'stuck' });
  expect(await ask(made, list)).toMatchObject({ domains: [] });
  expect(await ask(made, { type: 'verify', lease, freshness })).toMatchObject({
    outcome: { ended: { reason: 'unspecified' } },
  });
});
