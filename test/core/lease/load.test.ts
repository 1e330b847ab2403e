/** Loading must reject every contradiction among the records of waiters, cool-downs, semaphores, shares and limits. */
import { describe, expect, it } from 'vitest';
import type { Revision } from '../../../src/base/revision.js';
import { CorruptState, createState } from '../../../src/core/lease/load.js';
import type { State } from '../../../src/core/lease/state.js';
import type { FinishedRequest, Lease, StateLimits, StateRecord, Waiter } from '../../../src/core/lease/types.js';
import { ASKED, BASE, domain, NUMBERING, id, rev, summary } from './kit.js';

const SINCE = { requestId: id(0), ...ASKED, metadata: [], owner: '', principal: 'client' };

function held(name: string, request: number, token = rev(1), more: Partial<Lease> = {}): StateRecord {
  const { ttlMs, holder, coolDownMs, metadata, owner, principal } = SINCE;
  const fixed = { ttlMs, holder, coolDownMs, metadata, owner, principal, grantedAtUnixMs: 1, version: 0 };
  const lease = { domain: domain(name), token, requestId: id(request), ...fixed, checkpointLeftMs: undefined };
  return { type: 'domain', domain: domain(name), lease: { ...lease, ...more } };
}
function share(name: string, request: number, sharedToken = rev(1)): StateRecord {
  return held(name, request, rev(2), { shared: true, sharedToken });
}
function waits(name: string, request: number, queuedAt: Revision, more: Partial<Waiter> = {}): StateRecord {
  const waiter = { ...SINCE, domain: domain(name), requestId: id(request), queuedAt, waitMs: 9, queuedAtUnixMs: 1 };
  return { type: 'waiter', queuedAt, waiter: { ...waiter, ...more } };
}
function closed(name: string, since = rev(2)): StateRecord {
  return { type: 'coolDown', domain: domain(name), coolDown: { domain: domain(name), since, ms: 5 } };
}
function counts(name: string, slots: number): StateRecord {
  return { type: 'semaphore', domain: domain(name), semaphore: { name: domain(name), slots, principal: 'client' } };
}
function over(request: number, finishedAt: Revision, more: Partial<FinishedRequest> = {}): StateRecord {
  const fixed = { reason: 'withdrawn', by: '', note: '', owner: '', asked: undefined, token: undefined } as const;
  const requests = [{ requestId: id(request), domain: domain('a'), finishedAt, ...fixed, ...more }];
  return { type: 'finished', lastRevision: finishedAt, requests };
}
function stateOf(...records: StateRecord[]): State {
  return createState(summary(), NUMBERING, rev(9), records);
}

describe('a state loaded from records', () => {
  it('accepts a consistent mix of all kinds of record', () => {
    const state = stateOf(
      waits('a', 3, rev(4)),
      waits('gpu', 4, rev(5), { slots: 2 }),
      held('gpu#1', 2, rev(1)),
      // One entry may have granted several domains.
      held('a', 1, rev(1)),
      closed('gpu#0'),
      counts('gpu', 2),
      closed('b'),
      waits('b', 5, rev(6)),
      // This domain is free and has a queue.
      waits('c', 6, rev(7)),
      // One token has ended in two domains and is live in others.
      over(7, rev(8), { token: rev(1), domain: domain('x') }),
      over(8, rev(9), { token: rev(1), domain: domain('gpu#0') }),
    );
    expect(state.leases.size).toBe(2);
    expect(state.coolDowns.size).toBe(2);
    expect([...state.queues].map(([name, queue]) => [name, queue.length])).toEqual([
      ['a', 1],
      ['gpu', 1],
      ['b', 1],
      ['c', 1],
    ]);
  });

  it('orders a queue by revision, regardless of the order of the records', () => {
    const records = [waits('a', 3, rev(8)), waits('a', 1, rev(3)), waits('a', 2, rev(5))];
    const order = stateOf(...records).queues.get(domain('a'));
    expect(order?.map(({ requestId }) => requestId)).toEqual([id(1), id(2), id(3)]);
  });

  const gpu = counts('gpu', 2);
  const wrong: [string, RegExp, StateRecord[]][] = [
    [
      'a cool-down under another name',
      /record of domain b holds a cool-down of a/,
      [{ ...closed('a'), domain: domain('b') } as StateRecord],
    ],
    ['two cool-downs of a domain', /two cool-downs of domain a/, [closed('a'), closed('a', rev(3))]],
    ['a domain that is held and in cool-down', /a has both a lease and a cool-down/, [held('a', 1), closed('a')]],
    [
      'a cool-down that began at the base',
      /cool-down of a began at \d+, not above the incarnation's base/,
      [closed('a', BASE)],
    ],
    ['a future cool-down', /cool-down of a began at \d+, above the applied revision/, [closed('a', rev(10))]],
    ['a cool-down of a semaphore', /gpu is used as an exclusive domain/, [gpu, closed('gpu')]],
    ['a cool-down of a slot without a semaphore', /gpu#0 is not a slot/, [closed('gpu#0')]],
    ['a cool-down of a slot out of range', /gpu#2 is not a slot/, [gpu, closed('gpu#2')]],

    [
      'a semaphore under another name',
      /record of semaphore b holds semaphore gpu/,
      [{ ...gpu, domain: domain('b') } as StateRecord],
    ],
    ['two records of a semaphore', /two records of semaphore gpu/, [gpu, counts('gpu', 3)]],
    ['a semaphore named like a slot', /gpu#0 has the name of a slot/, [counts('gpu#0', 2)]],
    ['a semaphore with one slot', /gpu has 1 slots/, [counts('gpu', 1)]],
    ['a semaphore with too many slots', /gpu has 1001 slots/, [counts('gpu', 1_001)]],
    ['an exclusive lease of a semaphore', /gpu is used as an exclusive domain/, [gpu, held('gpu', 1)]],
    ['a lease of a slot without a semaphore', /gpu#0 is not a slot/, [held('gpu#0', 1)]],
    ['a lease of a slot out of range', /gpu#2 is not a slot/, [gpu, held('gpu#2', 1)]],
    ['a lease of a slot with a leading zero', /gpu#01 is not a slot/, [gpu, held('gpu#01', 1)]],

    ['a share without a number', /a is not a valid share/, [share('a', 1)]],
    ['a share with a leading zero', /a#01 is not a valid share/, [share('a#01', 1)]],
    ["a share without the readers' token", /shared under token 0/, [held('a#0', 1, rev(1), { shared: true })]],
    ["a share below the readers' token", /not a valid share/, [share('a#0', 1, rev(3))]],
    ["a readers' token at the base", /a is shared under token \d+, not above/, [share('a#0', 1, BASE)]],
    ['shares with two tokens', /shares of a have two tokens/, [share('a#0', 1), share('a#1', 2, rev(2))]],
    ['a reader beside a writer', /a has another use/, [share('a#0', 1), held('a', 2)]],
    ['a reader during a cool-down', /a has another use/, [share('a#0', 1), closed('a')]],
    ['a reader of a semaphore', /gpu has another use/, [gpu, share('gpu#0', 1)]],

    [
      'a waiter under another revision',
      /waiter record \d+ holds a waiter queued at/,
      [{ ...waits('a', 1, rev(3)), queuedAt: rev(4) } as StateRecord],
    ],
    ['two waiters of one revision', /two waiters queued at/, [waits('a', 1, rev(3)), waits('b', 2, rev(3))]],
    ['a waiter queued at the base', /was queued at \d+, not above the incarnation's base/, [waits('a', 1, BASE)]],
    ['a waiter queued in the future', /was queued at \d+, above the applied revision/, [waits('a', 1, rev(10))]],
    ['a request that waits twice', /waiting request \S+ appears twice/, [waits('a', 1, rev(3)), waits('b', 1, rev(4))]],
    ['a request that waits and holds', /waiting request \S+ appears twice/, [held('a', 1), waits('b', 1, rev(4))]],
    [
      'a request that waits and has finished',
      /finished request \S+ appears twice/,
      [waits('a', 1, rev(3)), over(1, rev(4))],
    ],
    ['a waiter for a specific slot', /waits for one of/, [gpu, waits('gpu#0', 1, rev(3))]],
    ['a waiter for slots of an exclusive name', /waits for one of 2 slots of a/, [waits('a', 1, rev(3), { slots: 2 })]],
    ['an exclusive waiter for a semaphore', /waits for one of 1 slots of gpu/, [gpu, waits('gpu', 1, rev(3))]],
    ['a waiter for another number of slots', /waits for one of 3 slots/, [gpu, waits('gpu', 1, rev(3), { slots: 3 })]],

    [
      'a token that was granted twice in a slot',
      /token \d+ of gpu#0 was granted twice/,
      [gpu, held('gpu#0', 1), over(2, rev(4), { token: rev(1), domain: domain('gpu#0') })],
    ],
  ];
  it.each(wrong)('rejects %s', (_name, message, records) => {
    for (const list of [records, records.toReversed()]) {
      expect(() => stateOf(...list)).toThrow(CorruptState);
      expect(() => stateOf(...list)).toThrow(message);
    }
  });

  const prefix = { prefix: 'a', leases: 1, waiters: 1 };
  const limits: [string, RegExp, Partial<StateLimits>][] = [
    ['a negative value', /its limit queue is -1/, { queue: -1 }],
    ['a fraction', /its limit leasesPerPrincipal is 0.5/, { leasesPerPrincipal: 0.5 }],
    ['NaN', /its limit waitersPerPrincipal is NaN/, { waitersPerPrincipal: Number.NaN }],
    ['Infinity', /its limit semaphores is Infinity/, { semaphores: Number.POSITIVE_INFINITY }],
    ['two quotas of one prefix', /two quotas have the same prefix/, { prefixes: [prefix, { ...prefix, leases: 2 }] }],
    ['a negative prefix quota', /its limit of leases for prefix a is -1/, { prefixes: [{ ...prefix, leases: -1 }] }],
    ['a # in a prefix', /the quota prefix gpu# must be segments of/, { prefixes: [{ ...prefix, prefix: 'gpu#' }] }],
    ['a fractional quota', /its limit of waiters for prefix a is 1.5/, { prefixes: [{ ...prefix, waiters: 1.5 }] }],
  ];
  it.each(limits)('rejects limits with %s', (_name, message, changed) => {
    const build = (): unknown => createState(summary({ limits: changed }), NUMBERING, rev(9), []);
    expect(build).toThrow(CorruptState);
    expect(build).toThrow(message);
  });

  it('keeps the leases and waiters that exceed a limit that has since been lowered', () => {
    const limited = summary({ limits: { queue: 1, leasesPerPrincipal: 0, waitersPerPrincipal: 0, semaphores: 0 } });
    const records = [counts('gpu', 2), held('gpu#0', 1), waits('a', 2, rev(3)), waits('a', 3, rev(4))];
    const state = createState(limited, NUMBERING, rev(9), records);
    expect(state.counts.principals.get('client')).toEqual({ leases: 1, waiters: 2, coolDowns: 0 });
  });
});
