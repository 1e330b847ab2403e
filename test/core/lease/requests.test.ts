import { describe, expect, it } from 'vitest';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { findRequest } from '../../../src/core/lease/lookup.js';
import { createRequests, markHolding, markFinished } from '../../../src/core/lease/requests.js';
import type { FinishedRequest } from '../../../src/core/lease/types.js';
import {
  saveSnapshot,
  createTable,
  domain,
  emptyState,
  expire,
  granted,
  id,
  next,
  others,
  release,
  rev,
  withdraw,
} from './kit.js';

describe('the request table', () => {
  const over = (request: number, finishedAt: Revision): FinishedRequest => {
    const fixed = { reason: 'withdrawn', by: '', note: '', owner: '', asked: undefined, token: undefined } as const;
    return { requestId: id(request), domain: domain('a'), finishedAt, ...fixed };
  };

  it('rejects a request that has already finished', () => {
    const table = createRequests(ZERO_REVISION);
    markFinished(table, over(1, rev(1)));
    expect(() => {
      markFinished(table, over(1, rev(2)));
    }).toThrow(/finishes a second time/);
    expect(() => {
      markHolding(table, id(1), domain('a'));
    }).toThrow(/granted a second time/);
  });

  it('rejects a request that finished before the newest one, because eviction relies on the order', () => {
    const table = createRequests(ZERO_REVISION);
    markFinished(table, over(1, rev(2)));
    markFinished(table, over(2, rev(2)));
    expect(() => {
      markFinished(table, over(3, rev(1)));
    }).toThrow(/before the newest/);
  });
});

describe('eviction', () => {
  it('keeps the limit, and records the revision of the newest evicted request', () => {
    const state = emptyState({ keep: 3 });
    for (let i = 1; i <= 5; i++) next(state, withdraw('a', i));
    expect([1, 2, 3, 4, 5].map((n) => findRequest(state, id(n)) !== undefined)).toEqual([
      false,
      false,
      true,
      true,
      true,
    ]);
    expect(state.requests.forgotten).toBe(rev(2));
  });

  it('removes all requests of a revision together, and only if at least the limit remains', () => {
    const state = emptyState({ keep: 3 });
    const leases = [granted(state, 'a', 1), granted(state, 'b', 2), granted(state, 'c', 3)];
    next(state, expire(leases));
    next(state, withdraw('d', 4));
    next(state, withdraw('d', 5));
    expect(state.requests.finished.length).toBe(5);
    expect(state.requests.forgotten).toBe(0);
    next(state, withdraw('d', 6));
    expect(state.requests.finished.length).toBe(3);
    expect(state.requests.forgotten).toBe(rev(4));
  });

  it('never removes the requests that the current entry finished, however many they are', () => {
    const state = emptyState({ keep: 3 });
    const leases = Array.from({ length: 10 }, (_, i) => granted(state, `a/${i}`, i));
    next(state, expire(leases));
    expect(state.requests.finished.length).toBe(10);
    next(state, withdraw('d', 100));
    expect(state.requests.finished.length).toBe(11);
  });

  it('keeps every structure the same size after 60 000 requests as after the first thousand', () => {
    const state = emptyState({ keep: 100 });
    const table = createTable(state);
    const sizes = (): number[] => [
      state.leases.size,
      state.requests.finished.length,
      state.requests.open.size,
      state.changes.dirty.domain.size,
      state.changes.outdated.length,
      state.changes.batches.ring.length,
    ];
    others(state, 1_000, 0);
    saveSnapshot(table, state);
    const before = sizes();
    const lengthBefore = table.records.size;
    for (let round = 1; round < 60; round++) {
      others(state, 1_000, round * 1_000);
      saveSnapshot(table, state);
    }
    expect(sizes()).toEqual(before);
    expect(table.records.size).toBe(lengthBefore);
  });

  it('bounds the request table even if no snapshot is ever saved', () => {
    const state = emptyState({ keep: 100 });
    others(state, 10_000, 0);
    expect(state.requests.finished.length).toBe(100);
    expect(state.requests.open.size).toBe(0);
    // The dirty set has one entry per domain, and each request here used its own domain.
    next(state, release(granted(state, 'other/0', 20_000)));
    expect(state.changes.dirty.domain.size).toBe(10_000);
  });
});
