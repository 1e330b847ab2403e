/** Tests how a snapshot writes, removes and loads the records of waiters, cool-downs and semaphores. */
import { describe, expect, it } from 'vitest';
import { coolDownOf, position, queueOf, slotsOf } from '../../../src/core/lease/lookup.js';
import { changedBytes, takeChanges } from '../../../src/core/lease/records.js';
import type { State } from '../../../src/core/lease/state.js';
import { hashState } from '../../support/hash-state.js';
import {
  createTable,
  saveSnapshot,
  domain,
  emptyState,
  endCoolDown,
  endWait,
  expire,
  granted,
  id,
  keyText,
  load,
  next,
  queued,
  release,
  rev,
  withdraw,
} from './kit.js';

/** `a` is held with two waiters. `b` is in cool-down with one waiter. `gpu` has one slot held and one in cool-down. */
function full(): State {
  const state = emptyState();
  granted(state, 'a', 1, { metadata: [['k', 'v']], owner: 'CN=a' });
  const closing = [granted(state, 'b', 2, { coolDownMs: 7 }), granted(state, 'gpu', 3, { slots: 2, coolDownMs: 8 })];
  granted(state, 'gpu', 4, { slots: 2 });
  next(state, expire(closing));
  queued(state, 'a', 5, { coolDownMs: 3, owner: 'CN=b', principal: 'p', metadata: [['k', 'w']] });
  queued(state, 'b', 6);
  queued(state, 'a', 7);
  return state;
}

describe('a snapshot', () => {
  it('writes each kind of record once', () => {
    const state = full();
    const { put, remove } = takeChanges(state);
    expect(put.map(keyText).sort()).toEqual(
      [
        ...['coolDown b', 'coolDown gpu#0', 'semaphore gpu', 'domain a', 'domain gpu#1', `finished ${rev(5)}`],
        ...[6, 7, 8].map((at) => `waiter ${rev(at)}`),
      ].sort(),
    );
    expect(remove).toEqual([]);
    expect(takeChanges(state)).toMatchObject({ put: [], remove: [] });
  });

  it('loads as the same state, with queue order, held slots and cool-downs', () => {
    const state = full();
    const table = createTable(state);
    saveSnapshot(table, state);
    const again = load(table);
    expect(hashState(again)).toBe(hashState(state));
    expect(queueOf(again, domain('a'))).toEqual(queueOf(state, domain('a')));
    expect(queueOf(again, domain('a')).map((waiter) => [waiter.requestId, position(again, waiter)])).toEqual([
      [id(5), 1],
      [id(7), 2],
    ]);
    expect(coolDownOf(again, domain('b'))).toEqual({ domain: 'b', since: rev(5), ms: 7 });
    expect(slotsOf(again, domain('gpu'))).toBe(2);
    expect(again.slots).toEqual(state.slots);
    expect(again.counts).toEqual(state.counts);
  });

  it('removes only the waiters and cool-downs that the previous snapshot contains', () => {
    const state = full();
    const table = createTable(state);
    saveSnapshot(table, state);
    next(state, endWait([5]));
    next(state, endCoolDown([{ domain: domain('b'), since: rev(5) }]));
    // This waiter and this cool-down start and end between two snapshots, so they get no record.
    queued(state, 'a', 20);
    next(state, withdraw('a', 20));
    const { closed } = next(state, expire([granted(state, 'c', 21, { coolDownMs: 1 })]));
    next(state, endCoolDown(closed));
    const { put, remove } = saveSnapshot(table, state);
    expect(remove.map(keyText).sort()).toEqual(['coolDown b', `waiter ${rev(6)}`, `waiter ${rev(7)}`]);
    // The waiter of b is now its holder.
    expect(put.filter(({ type }) => type !== 'finished').map(keyText)).toEqual(['domain b']);
    expect(hashState(load(table))).toBe(hashState(state));
  });

  it('after a restart removes records of the snapshot from before the restart', () => {
    const before = full();
    const table = createTable(before);
    saveSnapshot(table, before);
    const state = load(table);
    const [first] = queueOf(state, domain('a'));
    next(state, withdraw('a', 5, 'CN=b'));
    next(state, endCoolDown([{ domain: domain('gpu#0'), since: rev(5) }]));
    const { remove } = saveSnapshot(table, state);
    expect(first?.requestId).toBe(id(5));
    expect(remove.map(keyText).sort()).toEqual(['coolDown gpu#0', `waiter ${rev(6)}`]);
    expect(hashState(load(table))).toBe(hashState(state));
  });

  it('writes the new revision of a domain that entered cool-down again', () => {
    const state = full();
    const table = createTable(state);
    saveSnapshot(table, state);
    next(state, endCoolDown([{ domain: domain('gpu#0'), since: rev(5) }]));
    next(state, expire([granted(state, 'gpu', 30, { slots: 2, coolDownMs: 9 })]));
    const { put, remove } = saveSnapshot(table, state);
    expect(remove).toEqual([]);
    expect(put).toContainEqual({
      type: 'coolDown',
      domain: 'gpu#0',
      coolDown: { domain: 'gpu#0', since: state.revision, ms: 9 },
    });
  });

  it('keeps a semaphore forever, even when it has no leases or requests left', () => {
    const state = emptyState({ keep: 1 });
    const table = createTable(state);
    next(state, release(granted(state, 'gpu', 1, { slots: 2 })));
    saveSnapshot(table, state);
    for (let i = 0; i < 9; i++) next(state, release(granted(state, 'other', 100 + i)));
    saveSnapshot(table, state);
    expect([...table.records.keys()].filter((key) => !key.startsWith('finished'))).toEqual(['semaphore gpu']);
    expect(slotsOf(load(table), domain('gpu'))).toBe(2);
  });
});

describe('the estimate of changed bytes', () => {
  it('grows with waiters, cool-downs and semaphores, and shrinks when a waiter leaves', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1, { coolDownMs: 5 });
    takeChanges(state);
    queued(state, 'a', 2, { metadata: [['k', 'x'.repeat(1_000)]] });
    expect(changedBytes(state)).toBeGreaterThan(1_000);
    next(state, withdraw('a', 2));
    expect(changedBytes(state)).toBeLessThan(300);
    const before = changedBytes(state);
    next(state, expire([lease]));
    expect(changedBytes(state)).toBeGreaterThan(before + 30);
    const closed = changedBytes(state);
    granted(state, 'gpu', 3, { slots: 2 });
    expect(changedBytes(state)).toBeGreaterThan(closed + 30);
    takeChanges(state);
    expect(changedBytes(state)).toBe(0);
  });
});
