/** Tests the entry that changes limits. Existing leases and waiters stay, and the limits apply to new requests. */
import { describe, expect, it } from 'vitest';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import type { Command } from '../../../src/core/lease/commands.js';
import { leaseOf, queueOf } from '../../../src/core/lease/lookup.js';
import { changedBytes } from '../../../src/core/lease/records.js';
import type { ChangeableLimits } from '../../../src/core/lease/types.js';
import { hashState } from '../../support/hash-state.js';
import {
  acquire,
  createTable,
  saveSnapshot,
  domain,
  emptyState,
  granted,
  id,
  load,
  next,
  NOTHING,
  queued,
  release,
  resultOf,
} from './kit.js';

const WAITS = { waitMs: 9 };

function change(limits: Partial<ChangeableLimits>): Command {
  return { type: 'limits', change: limits, by: 'ann' };
}

describe('a change of limits', () => {
  it('sets only the named limits, and is idempotent', () => {
    const state = emptyState({ limits: { queue: 3 } });
    const before = state.limits;
    const after = { ...before, queue: 7, prefixes: [{ prefix: 'a', leases: 1, waiters: 1 }] };
    const command = change({ queue: 7, prefixes: after.prefixes });
    expect(next(state, command)).toEqual({ result: { type: 'limitsChanged', before, after }, ...NOTHING });
    expect(state.limits).toEqual(after);
    expect(resultOf(state, command)).toEqual({ type: 'limitsChanged', before: after, after });
    expect(resultOf(state, change({ leasesPerPrincipal: 9 }))).toMatchObject({
      after: { ...after, leasesPerPrincipal: 9 },
    });
    // The limits that an operator cannot set are unchanged.
    const { finishedRequests, semaphores } = STATE_LIMITS;
    expect(state.limits).toMatchObject({ finishedRequests: before.finishedRequests, semaphores });
    expect(before.finishedRequests).not.toBe(finishedRequests);
  });

  it('to below the current usage keeps the existing waiters in order, and rejects new ones', () => {
    const state = emptyState();
    const first = granted(state, 'a', 1);
    for (const request of [2, 3, 4]) queued(state, 'a', request);
    next(state, change({ queue: 1, waitersPerPrincipal: 0, leasesPerPrincipal: 1 }));
    expect(queueOf(state, domain('a')).map(({ requestId }) => requestId)).toEqual([2, 3, 4].map(id));
    expect(resultOf(state, acquire(state, 'a', 5, WAITS))).toMatchObject({ reason: 'queue_full' });
    expect(resultOf(state, acquire(state, 'b', 6))).toMatchObject({ type: 'overQuota', limit: 1 });
    // The retry of an existing waiter gets the same response as before.
    expect(resultOf(state, acquire(state, 'a', 2, { waitMs: 60_000 })).type).toBe('queued');
    next(state, release(first));
    expect(leaseOf(state, domain('a'))?.requestId).toBe(id(2));
    // A waiter that finds its domain free is granted, even though the queue is over the limit.
    const second = leaseOf(state, domain('a'));
    if (second === undefined) throw new Error('it was handed over');
    next(state, release(second, '', [3, 4]));
    expect(leaseOf(state, domain('a'))).toBeUndefined();
    expect(resultOf(state, acquire(state, 'a', 3, { waitMs: 60_000 })).type).toBe('granted');
  });

  it('to higher values admits requests that were rejected', () => {
    const state = emptyState({ limits: { queue: 0, leasesPerPrincipal: 1 } });
    granted(state, 'a', 1);
    expect(resultOf(state, acquire(state, 'b', 2)).type).toBe('overQuota');
    expect(resultOf(state, acquire(state, 'a', 3, WAITS))).toMatchObject({ reason: 'queue_full' });
    next(state, change({ queue: 1, leasesPerPrincipal: 3 }));
    granted(state, 'b', 2);
    queued(state, 'a', 3);
  });

  it('counts the existing leases, slots and waiters under a new prefix, and drops the old prefix', () => {
    const state = emptyState({ limits: { prefixes: [{ prefix: 'old', leases: 0, waiters: 0 }] } });
    granted(state, 'eu/a', 1);
    granted(state, 'eu/gpu', 2, { slots: 3 });
    granted(state, 'eu/gpu', 3, { slots: 3 });
    queued(state, 'eu/a', 4);
    granted(state, 'us/a', 5);
    const quota = { prefix: 'eu/', leases: 4, waiters: 1 };
    next(state, change({ prefixes: [quota, { ...quota, prefix: '' }] }));
    expect(Object.fromEntries(state.counts.prefixes)).toEqual({
      'eu/': { leases: 3, waiters: 1, coolDowns: 0 },
      '': { leases: 4, waiters: 1, coolDowns: 0 },
    });
    next(state, change({ prefixes: [quota] }));
    expect(resultOf(state, acquire(state, 'eu/a', 6, WAITS))).toMatchObject({ what: 'waiters', limit: 1 });
    granted(state, 'eu/b', 7);
    expect(resultOf(state, acquire(state, 'eu/c', 8))).toMatchObject({ of: 'prefix eu/', what: 'leases', limit: 4 });
    granted(state, 'old/a', 9);
    // Saving a snapshot does not change the counts.
    const table = createTable(emptyState());
    saveSnapshot(table, state);
    expect(state.counts.prefixes.get('eu/')).toEqual({ leases: 4, waiters: 1, coolDowns: 0 });
  });

  it('is in the next snapshot and in the hash, and does not alter an earlier snapshot', () => {
    const state = emptyState();
    const table = createTable(state);
    granted(state, 'a', 1);
    const earlier = saveSnapshot(table, state);
    const hash = hashState(state);
    const before = { ...state.limits };
    next(state, change({ waitersPerPrincipal: 4 }));
    expect(changedBytes(state)).toBeGreaterThan(0);
    expect(earlier.summary.limits).toEqual(before);
    saveSnapshot(table, state);
    const again = load(table);
    expect(again.limits).toEqual({ ...before, waitersPerPrincipal: 4 });
    expect(hashState(again)).toBe(hashState(state));
    expect(hashState(state)).not.toBe(hash);
  });
});
