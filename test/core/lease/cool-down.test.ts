/** Tests the cool-down. Only an expiry starts it, and the domain is not granted until an EndCoolDown. */
import { describe, expect, it } from 'vitest';
import { coolDownOf, coolDowns, leaseOf, queueOf } from '../../../src/core/lease/lookup.js';
import type { State } from '../../../src/core/lease/state.js';
import type { CoolDown } from '../../../src/core/lease/types.js';
import {
  acquire,
  domain,
  emptyState,
  endCoolDown,
  endWait,
  expire,
  forceRelease,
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

const COOL = { coolDownMs: 500 };

/** Domain `a` is in cool-down since revision 2. */
function closed(): { readonly state: State; readonly coolDown: CoolDown } {
  const state = emptyState();
  next(state, expire([granted(state, 'a', 1, COOL)]));
  return { state, coolDown: { domain: domain('a'), since: rev(2), ms: 500 } };
}

describe('an expiry of a lease with a cool-down', () => {
  it('starts the cool-down, even if the domain has a waiter', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1, COOL);
    const waiter = queued(state, 'a', 2);
    const coolDown = { domain: 'a', since: rev(3), ms: 500 };
    expect(next(state, expire([lease]))).toEqual({
      result: { type: 'done' },
      ...NOTHING,
      ended: [{ lease, reason: 'expired' }],
      closed: [coolDown],
    });
    expect(coolDownOf(state, domain('a'))).toEqual(coolDown);
    expect([...coolDowns(state)]).toEqual([coolDown]);
    expect(queueOf(state, domain('a'))).toEqual([waiter]);
  });

  it('rejects acquires that do not wait with cool_down, and queues the others', () => {
    const { state } = closed();
    const refused = { type: 'notGranted', reason: 'cool_down', current: undefined };
    expect(resultOf(state, acquire(state, 'a', 2))).toEqual(refused);
    expect(resultOf(state, acquire(state, 'a', 3, { waitMs: 1 }))).toMatchObject({
      type: 'queued',
      current: undefined,
    });
    // The retry of a waiter does not end the cool-down either.
    expect(resultOf(state, acquire(state, 'a', 3))).toMatchObject({ type: 'queued' });
    expect(leaseOf(state, domain('a'))).toBeUndefined();
    expect(granted(state, 'b', 4).domain).toBe('b');
  });

  it('uses the duration of that lease, also if it was granted from the queue', () => {
    const state = emptyState();
    const first = granted(state, 'a', 1);
    queued(state, 'a', 2, { coolDownMs: 77 });
    next(state, expire([first]));
    const second = leaseOf(state, domain('a'));
    if (second === undefined) throw new Error('a was not handed over');
    expect(next(state, expire([second])).closed).toEqual([{ domain: 'a', since: rev(4), ms: 77 }]);
  });
});

describe('any other end of a lease with a cool-down', () => {
  it.each([
    ['release', release],
    ['withdrawal', () => withdraw('a', 1)],
    ['force-release', forceRelease],
    ['end of a wait', () => endWait([1])],
  ])('(%s) starts no cool-down', (_name, command) => {
    const state = emptyState();
    const lease = granted(state, 'a', 1, COOL);
    expect(next(state, command(lease)).closed).toEqual([]);
    expect(granted(state, 'a', 2).token).toBe(rev(3));
  });
});

describe('the end of a cool-down', () => {
  it('makes the domain available', () => {
    const { state, coolDown } = closed();
    const expected = { result: { type: 'done' }, ...NOTHING, opened: [coolDown] };
    expect(next(state, endCoolDown([coolDown]))).toEqual(expected);
    expect(coolDownOf(state, domain('a'))).toBeUndefined();
    expect(granted(state, 'a', 2).token).toBe(rev(4));
  });

  it('hands off to the first connected waiter, with the revision of its entry as the token', () => {
    const { state, coolDown } = closed();
    for (const request of [2, 3, 4]) queued(state, 'a', request);
    const applied = next(state, endCoolDown([coolDown], 1, [2]));
    expect(applied).toMatchObject({ opened: [coolDown], granted: [{ token: rev(6), requestId: id(3) }] });
    expect(queueOf(state, domain('a')).map(({ requestId }) => requestId)).toEqual([id(2), id(4)]);
  });

  it('changes nothing unless the domain and the start revision match a current cool-down', () => {
    const { state, coolDown } = closed();
    const nothing = { result: { type: 'done' }, ...NOTHING };
    expect(next(state, endCoolDown([{ domain: domain('a'), since: rev(1) }]))).toEqual(nothing);
    expect(next(state, endCoolDown([{ domain: domain('b'), since: coolDown.since }]))).toEqual(nothing);
    // A cool-down that is listed twice ends once.
    expect(next(state, endCoolDown([coolDown, coolDown])).opened).toEqual([coolDown]);
    const lease = granted(state, 'a', 2, COOL);
    expect(next(state, endCoolDown([coolDown]))).toEqual(nothing);
    next(state, expire([lease]));
    // An older entry must not end a cool-down that started later.
    expect(next(state, endCoolDown([coolDown]))).toEqual(nothing);
    expect(coolDownOf(state, domain('a'))?.since).toBe(state.revision - 1);
  });

  it('from another term does nothing', () => {
    const { state, coolDown } = closed();
    queued(state, 'a', 2);
    expect(next(state, endCoolDown([coolDown], 1), 2)).toEqual({ result: { type: 'done' }, ...NOTHING });
    expect(coolDownOf(state, domain('a'))).toEqual(coolDown);
  });

  it('covers many domains in one entry, and hands off each to its own queue', () => {
    const state = emptyState();
    const leases = ['a', 'b', 'c'].map((name, n) => granted(state, name, n, COOL));
    const { closed: all } = next(state, expire(leases));
    queued(state, 'a', 10);
    queued(state, 'c', 11);
    const { opened, granted: fresh } = next(state, endCoolDown(all));
    expect(opened).toEqual(all);
    expect(fresh.map((lease) => [lease.domain, lease.token])).toEqual([
      ['a', state.revision],
      ['c', state.revision],
    ]);
  });
});
