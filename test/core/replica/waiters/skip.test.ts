/** The skip lists of entries that free several slots, and of entries that are in flight together. */
import { describe, expect, it } from 'vitest';
import type { LeaseView } from '../../../../src/base/api.js';
import type { RequestId } from '../../../../src/base/ids.js';
import { acquireOf, granted, refOf } from '../helpers.js';
import { grantOf, heldScene, scene, type Scene, TTL_MS, wait, waiters, type Waiting } from './kit.js';

/**
 * Makes `d` a semaphore whose slots are all held. The queue is `gone1`, `here1`, `gone2`, `here2` and so on.
 * The `gone` waiters are disconnected. `ttlMs` is the TTL of the held leases.
 */
async function mixed(
  slots: number,
  ttlMs = TTL_MS,
  coolDownMs = 0,
): Promise<Scene & { held: LeaseView[]; gone: Waiting[]; here: Waiting[] }> {
  const made = await scene({ options: { waiterGraceMs: 60_000 } });
  const { cluster, leader, followers } = made;
  const held = [];
  for (let at = 0; at < slots; at++) {
    held.push(await granted(cluster, leader, acquireOf('d', { slots, ttlMs, coolDownMs })));
  }
  const gone: Waiting[] = [];
  const here: Waiting[] = [];
  for (let at = 1; at <= slots; at++) {
    gone.push(await wait(cluster, leader, `gone${at}`, { slots }));
    here.push(await wait(cluster, followers[0], `here${at}`, { slots }));
  }
  for (const { call } of gone) cluster.cancel(call);
  await cluster.run(5);
  return { ...made, held, gone, here };
}

/** Returns the request ids that each entry in flight skips. */
function passedOver({ cluster, leader }: Scene): RequestId[][] {
  return [...(cluster.replica(leader).context.leadership?.pending.values() ?? [])].map(({ command }) => {
    if (!('skippedWaiters' in command)) throw new Error(`a ${command.type} passes over nobody`);
    return [...command.skippedWaiters];
  });
}

const idsOf = (waiting: readonly Waiting[]): RequestId[] => waiting.map(({ acquire }) => acquire.requestId);

describe('several slots that one entry frees go to the connected waiters', () => {
  it('after an expiry', async () => {
    const { cluster, leader, gone, here } = await mixed(3, 3_000);
    const { applied } = cluster.replica(leader).context;
    const tokens = [];
    for (const { call } of here) tokens.push((await grantOf(cluster, call)).token);
    expect(new Set(tokens).size).toBeLessThan(3);
    expect(waiters(cluster)).toEqual(gone.map(({ acquire }) => acquire.holder));
    expect(cluster.replica(leader).context.applied).toBeGreaterThan(applied);
  });

  it('after a cool-down', async () => {
    const { cluster, gone, here } = await mixed(3, 3_000, 1_000);
    for (const { call } of here) await grantOf(cluster, call);
    expect(waiters(cluster)).toEqual(gone.map(({ acquire }) => acquire.holder));
  });
});

describe('entries that are in flight together', () => {
  it('also skip disconnected waiters behind those that the earlier entries grant', async () => {
    const made = await mixed(3);
    const { cluster, leader, followers, held, gone, here } = made;
    cluster.partition(leader, ...followers);
    for (const lease of held) cluster.call(leader, { type: 'release', lease: refOf(lease) });
    await cluster.run(5);
    const ids = idsOf(gone);
    // Each entry lists the disconnected waiters ahead of the last waiter that it or an earlier entry may grant.
    expect(passedOver(made)).toEqual([ids.slice(0, 1), ids.slice(0, 2), ids]);
    cluster.heal();
    for (const { call } of here) await grantOf(cluster, call);
    expect(waiters(cluster)).toEqual(gone.map(({ acquire }) => acquire.holder));
  });

  it('list a skipped waiter again after the earlier entry is applied', async () => {
    const made = await mixed(2);
    const { cluster, leader, followers, held, gone, here } = made;
    const [first, second] = held;
    const [next] = here;
    if (first === undefined || second === undefined || next === undefined) throw new Error('two are held');
    cluster.call(leader, { type: 'release', lease: refOf(first) });
    await grantOf(cluster, next.call);
    cluster.partition(leader, ...followers);
    cluster.call(leader, { type: 'release', lease: refOf(second) });
    await cluster.run(5);
    expect(passedOver(made)).toEqual([idsOf(gone)]);
  });

  it('skip disconnected waiters behind a waiter that withdraws', async () => {
    const { cluster, leader, followers, lease } = await heldScene({ options: { waiterGraceMs: 60_000 } });
    const first = await wait(cluster, leader, 'w1');
    const gone = await wait(cluster, leader, 'w2');
    const last = await wait(cluster, followers[0], 'w3');
    cluster.cancel(gone.call);
    cluster.partition(leader, ...followers);
    const { domain, requestId } = first.acquire;
    cluster.call(leader, { type: 'withdraw', domain, requestId });
    cluster.call(leader, { type: 'release', lease: refOf(lease) });
    await cluster.run(5);
    cluster.heal();
    await grantOf(cluster, last.call);
    expect(waiters(cluster)).toEqual(['w2']);
  });
});
