/** When a domain with a queue is free, the leader proposes its waiters' calls. Other events may intervene. */
import { describe, expect, it } from 'vitest';
import { acquireOf, granted, refOf, release } from '../helpers.js';
import {
  callAgain,
  grantOf,
  heldScene,
  holderOf,
  outcome,
  outcomeOf,
  scene,
  type Scene,
  wait,
  waiters,
  type Waiting,
} from './kit.js';

/** `d` is free, and all `holders` are disconnected waiters. The leader is partitioned, so it cannot commit. */
async function freeAndCut(
  holders: readonly string[],
  more: { waitMs?: number } = {},
): Promise<Scene & { first: Waiting; waiting: readonly Waiting[] }> {
  const made = await heldScene({ options: { waiterGraceMs: 2_000 } });
  const { cluster, leader, followers, lease } = made;
  const waiting: Waiting[] = [];
  for (const holder of holders) waiting.push(await wait(cluster, leader, holder, more));
  for (const { call } of waiting) cluster.cancel(call);
  await cluster.run(5);
  await release(cluster, leader, lease);
  cluster.partition(leader, ...followers);
  const [first] = waiting;
  if (first === undefined) throw new Error('nobody waits');
  return { ...made, first, waiting };
}

const applied = ({ cluster, leader }: Scene): number => cluster.replica(leader).context.applied;

describe("a waiter's call for a free domain", () => {
  it('takes one entry, even if other waiters call meanwhile', async () => {
    const made = await freeAndCut(['w1', 'w2', 'w3']);
    const { cluster, leader, first, waiting } = made;
    const before = applied(made);
    for (const each of waiting) callAgain(cluster, leader, each);
    await cluster.run(100);
    cluster.heal();
    await grantOf(cluster, first.call);
    await cluster.run(100);
    expect(applied(made)).toBe(before + 1);
    expect(waiters(cluster)).toEqual(['w2', 'w3']);
  });

  it('does not get `queued` if its long poll ends while its entry is in flight', async () => {
    const { cluster, leader, first } = await freeAndCut(['w']);
    // The long poll lasts 350 ms.
    callAgain(cluster, leader, first, 467);
    await cluster.run(380);
    cluster.heal();
    await grantOf(cluster, first.call);
  });

  it('is not overtaken by the end of its wait', async () => {
    const { cluster, leader, first } = await freeAndCut(['w'], { waitMs: 400 });
    callAgain(cluster, leader, first);
    await cluster.run(450);
    cluster.heal();
    await grantOf(cluster, first.call);
    await cluster.run(100);
    expect(holderOf(cluster)).toBe('w');
  });

  it('keeps waiting if another acquire was faster, and is granted after it', async () => {
    const { cluster, leader, first } = await freeAndCut(['w']);
    const faster = cluster.call(leader, acquireOf('d', { holder: 'faster', ttlMs: 60_000 }));
    callAgain(cluster, leader, first);
    await cluster.run(5);
    cluster.heal();
    const held = await grantOf(cluster, faster);
    await cluster.run(100);
    expect(first.call.result).toBeUndefined();
    await release(cluster, leader, held);
    await grantOf(cluster, first.call);
  });

  it('that loses a race and is cancelled in flight leaves the queue after the grace period', async () => {
    const { cluster, leader, first } = await freeAndCut(['w']);
    const faster = cluster.call(leader, acquireOf('d', { holder: 'faster', ttlMs: 60_000 }));
    callAgain(cluster, leader, first);
    await cluster.run(5);
    cluster.cancel(first.call);
    cluster.heal();
    await grantOf(cluster, faster);
    await cluster.run(1_800);
    expect(waiters(cluster)).toEqual(['w']);
    await cluster.run(300);
    expect(waiters(cluster)).toEqual([]);
  });

  it('starts the TTL at the grant', async () => {
    const { cluster, leader } = await scene({ freezeMs: 4_000 });
    const { call } = await wait(cluster, leader, 'w', { ttlMs: 10_000 });
    await grantOf(cluster, call);
    const grantedAt = cluster.now;
    expect(grantedAt - call.sentAt).toBeGreaterThan(3_000);
    await cluster.until('its expiry', () => holderOf(cluster) === undefined);
    expect(cluster.now - grantedAt).toBeGreaterThan(10_000 * 1.01 + 90);
  });
});

describe('a free domain whose waiter calls while the leader is overloaded', () => {
  it('is offered again until it is granted, and no caller sees a rejection', async () => {
    const made = await heldScene({ options: { maxUncommittedBytes: 1 } });
    const { cluster, leader, followers, lease } = made;
    const first = await wait(cluster, leader, 'w1');
    const second = await wait(cluster, leader, 'w2');
    for (const { call } of [first, second]) cluster.cancel(call);
    await cluster.run(5);
    await release(cluster, leader, lease);
    cluster.partition(leader, ...followers);
    const other = cluster.call(leader, acquireOf('other'));
    await cluster.run(5);
    const waits = cluster.replica(leader).context.leadership?.waiters;
    callAgain(cluster, leader, second);
    callAgain(cluster, leader, first);
    await cluster.run(100);
    expect([...(waits?.unoffered ?? [])]).toEqual(['d']);
    expect([first.call.result, second.call.result]).toEqual([undefined, undefined]);
    cluster.heal();
    // Both waiters are connected by then, so the first in the queue gets the grant.
    await grantOf(cluster, first.call);
    await grantOf(cluster, other);
    expect(waiters(cluster)).toEqual(['w2']);
    expect(waits?.unoffered.size).toBe(0);
  });
});

describe('a waiter that reconnects while the entry that skips it is in flight', () => {
  it('gets the lease if that entry ends a cool-down', async () => {
    const { cluster, leader, followers } = await scene();
    await granted(cluster, leader, acquireOf('d', { ttlMs: 3_000, coolDownMs: 2_000 }));
    await cluster.until('the expiry', () => holderOf(cluster) === undefined);
    const waiting = await wait(cluster, leader, 'w');
    await cluster.run(1_900);
    cluster.cancel(waiting.call);
    cluster.partition(leader, ...followers);
    const opening = (): boolean =>
      [...(cluster.replica(leader).context.leadership?.pending.values() ?? [])].some(
        ({ command }) => command.type === 'endCoolDown',
      );
    await cluster.until('the EndCoolDown', opening, 400);
    callAgain(cluster, leader, waiting);
    await cluster.run(5);
    cluster.heal();
    await grantOf(cluster, waiting.call);
  });

  it('stays queued if the grant goes to another waiter', async () => {
    const { cluster, leader, followers, lease } = await heldScene();
    const first = await wait(cluster, leader, 'w1');
    const second = await wait(cluster, leader, 'w2');
    cluster.cancel(first.call);
    cluster.partition(leader, ...followers);
    await cluster.run(5);
    cluster.call(leader, { type: 'release', lease: refOf(lease) });
    callAgain(cluster, leader, first, 5_000);
    await cluster.run(5);
    cluster.heal();
    await grantOf(cluster, second.call);
    expect(outcome(first.call)).toBeUndefined();
    expect(await outcomeOf(cluster, first.call)).toMatchObject({
      type: 'queued',
      position: 1,
      current: { holder: 'w2' },
    });
  });
});

describe('a free domain whose waiter calls during a leadership transfer', () => {
  it('is offered repeatedly, and granted once the transfer has failed', async () => {
    const { cluster, leader, followers, lease } = await heldScene();
    const waiting = await wait(cluster, leader, 'w');
    cluster.cancel(waiting.call);
    await cluster.run(5);
    await release(cluster, leader, lease);
    const target = cluster.node(followers[0]);
    target.running?.store.stall();
    cluster.call(leader, acquireOf('other'));
    cluster.call(leader, { type: 'transferLeadership', to: target.member.node });
    await cluster.run(0.1);
    callAgain(cluster, leader, waiting);
    await cluster.run(100);
    expect(waiting.call.result).toBeUndefined();
    await grantOf(cluster, waiting.call);
    expect(cluster.leader()).toBe(leader);
  });
});

it('an acquire that arrives while the end of a grant freeze is in flight does not overtake the queue', async () => {
  const { cluster, leader } = await scene({ freezeMs: 4_000 });
  await wait(cluster, leader, 'first');
  const { pending } = cluster.replica(leader).context.leadership ?? {};
  await cluster.until('the EndFreeze', () =>
    [...(pending?.values() ?? [])].some(({ command }) => command.type === 'endFreeze'),
  );
  const late = cluster.call(leader, acquireOf('d', { holder: 'late' }));
  expect(await outcomeOf(cluster, late)).toMatchObject({ type: 'notGranted', current: { holder: 'first' } });
});
