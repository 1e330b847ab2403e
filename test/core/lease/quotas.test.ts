/** Tests the quotas on leases, waiters and cool-downs, per principal and per prefix. */
import { describe, expect, it } from 'vitest';
import { AssertionFailed } from '../../../src/base/assert.js';
import { findRequest, leaseOf, queueOf } from '../../../src/core/lease/lookup.js';
import { count } from '../../../src/core/lease/quotas.js';
import type { State } from '../../../src/core/lease/state.js';
import {
  acquire,
  createTable,
  saveSnapshot,
  domain,
  emptyState,
  endCoolDown,
  endWait,
  expire,
  granted,
  id,
  load,
  next,
  NOTHING,
  queued,
  release,
  resultOf,
  withdraw,
} from './kit.js';

const ANN = { principal: 'ann' };
const BOB = { principal: 'bob' };

describe('the lease quota of a principal', () => {
  const limits = { leasesPerPrincipal: 2 };
  const over = { type: 'overQuota', of: 'ann', what: 'leases and waiters', limit: 2 };

  it('rejects a lease above the limit under any holder name, and does not affect other principals', () => {
    const state = emptyState({ limits });
    granted(state, 'a', 1, ANN);
    granted(state, 'b', 2, ANN);
    const command = acquire(state, 'c', 3, { ...ANN, holder: 'somebody', owner: 'CN=x', waitMs: 9 });
    expect(next(state, command)).toEqual({ result: over, ...NOTHING });
    expect(findRequest(state, id(3))).toBeUndefined();
    expect(granted(state, 'c', 4, BOB).domain).toBe('c');
  });

  it('has room again after a release, an expiry, a withdrawal or the end of a wait', () => {
    const state = emptyState({ limits });
    granted(state, 'a', 1, ANN);
    const refused = (request: number): void => {
      expect(resultOf(state, acquire(state, 'z', request, ANN))).toEqual(over);
    };
    const b = granted(state, 'b', 2, ANN);
    refused(50);
    next(state, release(b));
    const c = granted(state, 'c', 3, ANN);
    refused(51);
    next(state, expire([c]));
    granted(state, 'd', 4, ANN);
    refused(52);
    next(state, withdraw('d', 4));
    granted(state, 'e', 5, ANN);
    refused(53);
    next(state, endWait([5]));
    granted(state, 'f', 6, ANN);
  });

  it('is not checked for a known id, nor for an acquire that is rejected anyway', () => {
    const state = emptyState({ limits: { leasesPerPrincipal: 1 } });
    const lease = granted(state, 'a', 1, ANN);
    expect(resultOf(state, acquire(state, 'a', 1, ANN))).toEqual({ type: 'granted', lease });
    expect(resultOf(state, acquire(state, 'a', 2, ANN))).toMatchObject({ reason: 'held' });
  });

  it('cannot be evaded by waiting, because a waiter counts against it', () => {
    const state = emptyState({ limits });
    const [a, b] = [granted(state, 'a', 1, BOB), granted(state, 'b', 2, BOB)];
    granted(state, 'c', 3, ANN);
    queued(state, 'a', 4, ANN);
    const command = acquire(state, 'b', 5, { ...ANN, waitMs: 9 });
    expect(next(state, command)).toEqual({ result: over, ...NOTHING });
    expect(findRequest(state, id(5))).toBeUndefined();
    // A direct grant cannot take the quota that the waiter has reserved.
    expect(resultOf(state, acquire(state, 'z', 6, ANN))).toEqual(over);
    next(state, release(a));
    next(state, release(b));
    expect(state.counts.principals.get('ann')).toEqual({ leases: 2, waiters: 0, coolDowns: 0 });
    expect(resultOf(state, acquire(state, 'b', 7, ANN))).toEqual(over);
    // A waiter that leaves without a grant frees its share of the quota.
    next(state, withdraw('c', 3));
    granted(state, 'b', 8, BOB);
    queued(state, 'b', 9, ANN);
    next(state, endWait([9]));
    expect(granted(state, 'z', 10, ANN).domain).toBe('z');
  });

  it('rejects neither a handoff nor the retry of a waiter, because the waiter is already counted', () => {
    const state = emptyState({ limits: { leasesPerPrincipal: 3 } });
    const [a, b] = [granted(state, 'a', 1, BOB), granted(state, 'b', 2, { principal: 'cid' })];
    granted(state, 'c', 3, ANN);
    queued(state, 'a', 4, ANN);
    queued(state, 'b', 5, ANN);
    expect(next(state, release(a)).granted).toMatchObject([{ requestId: id(4), principal: 'ann' }]);
    next(state, release(b, '', [5]));
    expect(granted(state, 'b', 5, ANN).principal).toBe('ann');
    expect(resultOf(state, acquire(state, 'd', 6, ANN))).toEqual({ ...over, limit: 3 });
  });
});

describe('the waiter quota of a principal', () => {
  it('rejects a waiter above the limit, and has room again however a waiter leaves', () => {
    const state = emptyState({ limits: { waitersPerPrincipal: 1 } });
    const lease = granted(state, 'a', 1, BOB);
    queued(state, 'a', 2, ANN);
    const more = (request: number): unknown => resultOf(state, acquire(state, 'a', request, { ...ANN, waitMs: 9 }));
    const over = { type: 'overQuota', of: 'ann', what: 'waiters', limit: 1 };
    expect(more(3)).toEqual(over);
    expect(findRequest(state, id(3))).toBeUndefined();
    queued(state, 'a', 4, BOB);
    next(state, withdraw('a', 2));
    expect(more(5)).toMatchObject({ type: 'queued' });
    expect(more(6)).toEqual(over);
    next(state, endWait([5]));
    expect(more(7)).toMatchObject({ type: 'queued' });
    // A granted request no longer counts as a waiter.
    next(state, release(lease, '', [4]));
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(7));
    expect(more(8)).toMatchObject({ type: 'queued' });
  });

  it('does not prevent an immediate grant', () => {
    const state = emptyState({ limits: { waitersPerPrincipal: 0 } });
    expect(granted(state, 'a', 1, { ...ANN, waitMs: 9 }).domain).toBe('a');
    expect(resultOf(state, acquire(state, 'a', 2, { ...ANN, waitMs: 9 })).type).toBe('overQuota');
    expect(queueOf(state, domain('a'))).toEqual([]);
  });
});

describe('a prefix quota', () => {
  const limits = { prefixes: [{ prefix: 'eu/', leases: 2, waiters: 1 }] };

  it('counts the domains and slots of all principals together', () => {
    const state = emptyState({ limits });
    granted(state, 'eu/a', 1, ANN);
    granted(state, 'eu/gpu', 2, { ...BOB, slots: 2 });
    const over = { type: 'overQuota', of: 'prefix eu/', what: 'leases', limit: 2 };
    expect(resultOf(state, acquire(state, 'eu/gpu', 3, { slots: 2 }))).toEqual(over);
    expect(resultOf(state, acquire(state, 'eu/b', 3))).toEqual(over);
    expect(granted(state, 'eu', 4).domain).toBe('eu');
    expect(granted(state, 'us/eu/a', 5).domain).toBe('us/eu/a');
    queued(state, 'eu/a', 6, ANN);
    expect(resultOf(state, acquire(state, 'eu/a', 7, { ...BOB, waitMs: 9 }))).toEqual({
      ...over,
      what: 'waiters',
      limit: 1,
    });
    queued(state, 'eu', 8);
  });

  it('applies for every prefix that matches the domain', () => {
    const wide = { prefix: 'e', leases: 1, waiters: 9 };
    const state = emptyState({ limits: { prefixes: [...limits.prefixes, wide] } });
    granted(state, 'es/a', 1);
    expect(resultOf(state, acquire(state, 'eu/a', 2))).toMatchObject({ of: 'prefix e', limit: 1 });
  });
});

describe('an exhausted lease quota of a prefix', () => {
  it('still admits waiters, because a handoff replaces the previous lease', () => {
    const state = emptyState({ limits: { prefixes: [{ prefix: 'eu/', leases: 1, waiters: 5 }] } });
    const lease = granted(state, 'eu/a', 1, ANN);
    queued(state, 'eu/a', 2, BOB);
    next(state, release(lease));
    expect(leaseOf(state, domain('eu/a'))?.principal).toBe('bob');
    expect(resultOf(state, acquire(state, 'eu/b', 3))).toMatchObject({ what: 'leases', limit: 1 });
  });
});

describe('the quota counts', () => {
  it('return to zero when all leases and waiters have ended, and drop unused principals', () => {
    const state = emptyState({ limits: { prefixes: [{ prefix: '', leases: 99, waiters: 99 }] } });
    const a = granted(state, 'a', 1, ANN);
    const slots = [2, 3].map((request) => granted(state, 'gpu', request, { ...BOB, slots: 2, coolDownMs: 9 }));
    queued(state, 'a', 4, BOB);
    queued(state, 'a', 5, ANN);
    queued(state, 'gpu', 6, { ...ANN, slots: 2 });
    expect(state.counts.principals).toEqual(
      new Map([
        ['ann', { leases: 1, waiters: 2, coolDowns: 0 }],
        ['bob', { leases: 2, waiters: 1, coolDowns: 0 }],
      ]),
    );
    expect(state.counts.prefixes.get('')).toEqual({ leases: 3, waiters: 3, coolDowns: 0 });
    const table = createTable(state);
    saveSnapshot(table, state);
    expect(load(table).counts).toEqual(state.counts);
    next(state, expire(slots));
    next(state, release(a));
    next(state, withdraw('a', 4));
    next(state, endWait([5, 6]));
    expect(state.counts.principals).toEqual(new Map());
    expect(state.counts.prefixes.get('')).toEqual({ leases: 0, waiters: 0, coolDowns: 0 });
  });

  it('never fall below zero', () => {
    const state = emptyState();
    expect(() => {
      count(state, 'leases', { domain: 'a', principal: 'ann' }, -1);
    }).toThrow(AssertionFailed);
  });
});

describe.each([
  ['ann', (leases: number) => ({ leasesPerPrincipal: leases })],
  ['prefix eu/', (leases: number) => ({ prefixes: [{ prefix: 'eu/', leases, waiters: 9 }] })],
])('the cool-downs of %s', (of, quotaOf) => {
  const JOB = { ...ANN, minHoldMs: 60_000 };
  const full = { type: 'overQuota', of, what: 'cool-downs', limit: 10_000 };

  function afterJobs(jobs: number, version: number, limits: object = quotaOf(2)) {
    const state = emptyState({ limits });
    const table = createTable(state);
    next(state, { type: 'raiseVersion', version });
    for (let job = 1; job <= jobs; job++) next(state, release(granted(state, `eu/${job}`, job, JOB)));
    saveSnapshot(table, state);
    return { state, restarted: load(table) };
  }
  const nextJob = (state: State, more: object = JOB) => resultOf(state, acquire(state, 'eu/next', 0, more));
  const setQuota = (state: State, leases: number) => next(state, { type: 'limits', change: quotaOf(leases), by: '' });

  it('have a limit of their own, which rejects only requests that could add one', () => {
    for (const state of Object.values(afterJobs(10_000, 6))) {
      expect(nextJob(state)).toEqual(full);
      expect(nextJob(state, { ...ANN, coolDownMs: 1 })).toEqual(full);
      expect(resultOf(state, acquire(state, 'eu/1', 0, { ...JOB, waitMs: 9 }))).toEqual(full);
      granted(state, 'eu/plain', 20_001, ANN);
      granted(state, 'us/job', 20_002, { ...JOB, ...BOB });
      next(state, endCoolDown([...state.coolDowns.values()].slice(0, 1)));
      expect(nextJob(state).type).toBe('granted');
    }
  });

  it('count for a quota that is set later, and a higher quota of leases raises their limit', () => {
    const { state } = afterJobs(10_001, 6, {});
    setQuota(state, 1);
    expect(nextJob(state)).toEqual(full);
    setQuota(state, 10_001);
    expect(nextJob(state)).toEqual({ ...full, limit: 10_001 });
    setQuota(state, 10_002);
    expect(nextJob(state).type).toBe('granted');
  });

  it.each([4, 5])('count as leases at cluster version %i, until the version rises', (version) => {
    const limitedLater = afterJobs(2, version, {}).state;
    setQuota(limitedLater, 2);
    for (const state of [...Object.values(afterJobs(2, version)), limitedLater]) {
      expect(nextJob(state, ANN)).toMatchObject({ type: 'overQuota', of, limit: 2 });
      next(state, { type: 'raiseVersion', version: 6 });
      expect(nextJob(state).type).toBe('granted');
    }
  });

  it('have no limit at cluster version 3', () => {
    expect(nextJob(afterJobs(10_000, 3).state).type).toBe('granted');
  });
});
