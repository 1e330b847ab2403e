/** Handoff: the entry that frees a domain also grants it to the next waiter. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/core/lease/commands.js';
import {
  describeEnd,
  findRequest,
  finishedLease,
  leaseOf,
  liveCount,
  queueOf,
} from '../../../src/core/lease/lookup.js';
import type { State } from '../../../src/core/lease/state.js';
import type { Lease } from '../../../src/core/lease/types.js';
import {
  acquire,
  domain,
  emptyState,
  endCoolDown,
  endWait,
  expire,
  forceRelease,
  FREED_AT,
  granted,
  id,
  next,
  NOTHING,
  queued,
  release,
  resultOf,
  rev,
  withdraw,
} from './kit.js';

type Free = (lease: Lease, skippedWaiters: readonly number[]) => Command;
const freeing: [string, Free][] = [
  ['release', (lease, skippedWaiters) => release(lease, '', skippedWaiters)],
  ['withdrawal', (_lease, skippedWaiters) => withdraw('a', 1, '', skippedWaiters)],
  ['force-release', forceRelease],
  ['expiry', (lease, skippedWaiters) => expire([lease], 1, skippedWaiters)],
];

/** Requests 2, 3, 4 wait for `a`, which request 1 holds. */
function waiting(): { readonly state: State; readonly lease: Lease } {
  const state = emptyState();
  const lease = granted(state, 'a', 1);
  for (const request of [2, 3, 4]) queued(state, 'a', request, { metadata: [['n', String(request)]], ttlMs: request });
  return { state, lease };
}
function waitersOf(state: State, name = 'a'): readonly string[] {
  return queueOf(state, domain(name)).map(({ requestId }) => requestId);
}

describe.each(freeing)('the entry that frees a domain (%s)', (_name, command) => {
  it('grants the domain to the first waiter, with its own revision as the token', () => {
    const { state, lease } = waiting();
    const [first] = queueOf(state, domain('a'));
    const applied = next(state, command(lease, []));
    const fresh = {
      ...{ domain: 'a', token: rev(5), requestId: id(2), holder: 'worker', metadata: [['n', '2']], ttlMs: 2 },
      ...{ coolDownMs: 0, grantedAtUnixMs: FREED_AT, owner: '', principal: 'client' },
      ...{ version: 0, checkpointLeftMs: undefined },
    };
    expect(applied).toMatchObject({ ...NOTHING, granted: [fresh], ended: [{ lease }], left: [first] });
    expect(applied.granted).toHaveLength(1);
    expect(leaseOf(state, domain('a'))).toEqual(fresh);
    expect(findRequest(state, id(2))).toEqual({ type: 'live', lease: fresh });
    expect(waitersOf(state)).toEqual([id(3), id(4)]);
  });

  it('skips disconnected waiters, which keep their positions', () => {
    const { state, lease } = waiting();
    next(state, command(lease, [2, 3]));
    const second = leaseOf(state, domain('a'));
    expect(second?.requestId).toBe(id(4));
    expect(waitersOf(state)).toEqual([id(2), id(3)]);
    if (second !== undefined) next(state, release(second));
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(2));
  });

  it('skips only the waiters that it lists', () => {
    const { state, lease } = waiting();
    next(state, command(lease, [3, 4, 99]));
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(2));
  });

  it('leaves the domain free with its queue when all waiters are skipped', () => {
    const { state, lease } = waiting();
    expect(next(state, command(lease, [4, 3, 2]))).toMatchObject({ granted: [], left: [] });
    expect(leaseOf(state, domain('a'))).toBeUndefined();
    expect(waitersOf(state)).toEqual([id(2), id(3), id(4)]);
  });

  it('ignores a listed waiter that has since left', () => {
    const { state, lease } = waiting();
    next(state, withdraw('a', 2));
    next(state, command(lease, [2]));
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(3));
  });

  it('grants the domain to a waiter that joined after the proposal', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    const late = command(lease, []);
    queued(state, 'a', 2);
    next(state, late);
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(2));
  });

  it('hands off nothing if it ends no lease, even if the domain is free with a queue', () => {
    const { state, lease } = waiting();
    next(state, release(lease, '', [2, 3, 4]));
    expect(next(state, command(lease, []))).toMatchObject(NOTHING);
    expect(waitersOf(state)).toHaveLength(3);
  });
});

describe('first-in, first-out order', () => {
  it('holds over successive handoffs, each with a higher token', () => {
    const { state } = waiting();
    const order: string[] = [];
    const tokens: number[] = [];
    for (let lease = leaseOf(state, domain('a')); lease !== undefined; lease = leaseOf(state, domain('a'))) {
      order.push(lease.requestId);
      tokens.push(lease.token);
      next(state, release(lease));
    }
    expect(order).toEqual([id(1), id(2), id(3), id(4)]);
    expect(tokens).toEqual([rev(1), rev(5), rev(6), rev(7)]);
  });
});

describe('an Expire of many leases', () => {
  /** Domains d/0 to d/4 are held. Each has a waiter, except the last. */
  function many(): { readonly state: State; readonly leases: readonly Lease[] } {
    const state = emptyState();
    const leases = [0, 1, 2, 3, 4].map((n) => granted(state, `d/${n}`, n));
    for (const n of [3, 1, 0, 2]) queued(state, `d/${n}`, 10 + n);
    return { state, leases };
  }

  it('hands off every domain at the same revision', () => {
    const { state, leases } = many();
    const applied = next(state, expire(leases));
    expect(applied.ended.map(({ lease }) => lease)).toEqual(leases);
    expect(applied.granted.map(({ domain: of, token, requestId }) => [of, token, requestId])).toEqual(
      [0, 1, 2, 3].map((n) => [`d/${n}`, rev(10), id(10 + n)]),
    );
    expect(liveCount(state)).toBe(4);
    expect(state.queues.size).toBe(0);
  });

  it('gives several domains the same token, and their leases end independently', () => {
    const { state, leases } = many();
    next(state, expire(leases));
    const [a, b, c, d] = [0, 1, 2, 3].map((n) => leaseOf(state, domain(`d/${n}`)));
    if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('not handed over');
    expect(new Set([a, b, c, d].map(({ token }) => token)).size).toBe(1);
    expect(resultOf(state, release(a))).toMatchObject({ released: true });
    expect(describeEnd(state, a).reason).toBe('released');
    expect([b, c, d].map((lease) => leaseOf(state, lease.domain))).toEqual([b, c, d]);
    next(state, expire([b]));
    next(state, forceRelease(c));
    expect([a, b, c].map((lease) => describeEnd(state, lease).reason)).toEqual([
      'released',
      'expired',
      'force_released',
    ]);
    // The token identifies no lease in a domain where it was not granted.
    const elsewhere = { domain: domain('d/4'), token: a.token };
    expect(describeEnd(state, elsewhere).reason).toBe('never_granted');
    expect(resultOf(state, release(elsewhere))).toMatchObject({ released: false });
    expect(leaseOf(state, d.domain)).toBe(d);
  });

  it('gives several domains the same token, and their ends are recorded separately', () => {
    const { state, leases } = many();
    next(state, expire(leases));
    const [a, b] = [leaseOf(state, domain('d/0')), leaseOf(state, domain('d/1'))];
    if (a === undefined || b === undefined) throw new Error('not handed over');
    next(state, release(a));
    next(state, release(b));
    const of = (lease: Lease): string | undefined => finishedLease(state, lease)?.domain;
    expect([of(a), of(b)]).toEqual(['d/0', 'd/1']);
  });

  it('hands off only the domains whose leases it ended', () => {
    const { state, leases } = many();
    const changed = leases.map((lease, n) => ({ ...lease, version: n % 2 }));
    expect(next(state, expire(changed)).granted.map((lease) => lease.domain)).toEqual(['d/0', 'd/2']);
  });

  it('from another term hands off nothing', () => {
    const { state, leases } = many();
    expect(next(state, expire(leases, 2), 3)).toEqual({ result: { type: 'done' }, ...NOTHING });
  });
});

describe('during a grant freeze', () => {
  it('an acquire waits or gets recovering, even for a free domain', () => {
    const state = emptyState({ grantsFrozen: true });
    const recovering = { type: 'notGranted', reason: 'recovering', current: undefined };
    expect(resultOf(state, acquire(state, 'a', 1))).toEqual(recovering);
    const waiter = queued(state, 'a', 2);
    // The retry of the waiter finds the domain free, but is not granted either.
    expect(resultOf(state, acquire(state, 'a', 2))).toEqual({ type: 'queued', waiter, current: undefined });
    // A semaphore that does not exist yet has no queue.
    expect(resultOf(state, acquire(state, 'gpu', 3, { slots: 2, waitMs: 9 }))).toEqual(recovering);
    expect(liveCount(state)).toBe(0);
  });

  it('there is no handoff, and a waiter can still leave', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1, { coolDownMs: 9 });
    queued(state, 'a', 2);
    queued(state, 'a', 3);
    state.grantsFrozen = true;
    next(state, expire([lease]));
    expect(next(state, endCoolDown([{ domain: lease.domain, since: rev(4) }])).granted).toEqual([]);
    next(state, endWait([2]));
    expect(waitersOf(state)).toEqual([id(3)]);
  });

  it('a waiter queues, and its first retry after the freeze is granted', () => {
    const state = emptyState({ grantsFrozen: true });
    queued(state, 'a', 1);
    queued(state, 'a', 2);
    expect(next(state, { type: 'endFreeze', term: 1 })).toEqual({ result: { type: 'done' }, ...NOTHING });
    expect(granted(state, 'a', 1).token).toBe(rev(4));
    expect(resultOf(state, acquire(state, 'a', 2)).type).toBe('queued');
  });
});
