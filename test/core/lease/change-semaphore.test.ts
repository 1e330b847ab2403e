import { describe, expect, it } from 'vitest';
import type { SemaphoreAction } from '../../../src/base/semaphores.js';
import type { Command } from '../../../src/core/lease/commands.js';
import { listSemaphores } from '../../../src/core/lease/lookup.js';
import type { State } from '../../../src/core/lease/state.js';
import { hashState } from '../../support/hash-state.js';
import {
  acquire,
  createTable,
  domain,
  emptyState,
  expire,
  FREED_AT,
  granted,
  id,
  load,
  next,
  queued,
  release,
  resultOf,
  saveSnapshot,
} from './kit.js';

const TWO = { slots: 2 };
const WAITS = { slots: 2, waitMs: 9 };

function change(action: SemaphoreAction, slots = 0, skippedWaiters: readonly number[] = []): Command {
  const name = domain('gpu');
  return {
    type: 'changeSemaphore',
    name,
    action,
    slots,
    by: 'ann',
    skippedWaiters: skippedWaiters.map(id),
    atUnixMs: FREED_AT,
  };
}

/** Returns a state with the idle semaphore `gpu`. */
function idle(slots: number, state = emptyState()): State {
  next(state, release(granted(state, 'gpu', 100, { slots })));
  return state;
}

describe('growth', () => {
  it('hands the new slots to the connected waiters, in order', () => {
    const state = emptyState();
    for (const request of [1, 2]) granted(state, 'gpu', request, TWO);
    for (const request of [3, 4, 5, 6]) queued(state, 'gpu', request, WAITS);
    const applied = next(state, change('grow', 4, [3]));
    expect(applied.result).toMatchObject({ outcome: 'done', before: { slots: 2, taken: 2, queueLength: 4 } });
    expect(applied.granted).toMatchObject([
      { domain: 'gpu#2', requestId: id(4) },
      { domain: 'gpu#3', requestId: id(5) },
    ]);
  });

  it('accepts each count from the earlier one to the new one', () => {
    const state = idle(3);
    next(state, change('grow', 5));
    const types = [1, 2, 3, 4, 5, 6].map((slots) => resultOf(state, acquire(state, 'gpu', slots, { slots })).type);
    expect(types).toEqual(['notGranted', 'notGranted', 'granted', 'granted', 'granted', 'notGranted']);
  });

  it('still recognises a retry that names the earlier count, even after a deletion', () => {
    const state = emptyState();
    const lease = granted(state, 'gpu', 1, TWO);
    next(state, change('grow', 4));
    expect(resultOf(state, acquire(state, 'gpu', 1, TWO))).toEqual({ type: 'granted', lease });
    expect(resultOf(state, acquire(state, 'gpu', 1))).toEqual({ type: 'reused', difference: 'slots' });
    next(state, release(lease));
    next(state, change('delete'));
    expect(resultOf(state, acquire(state, 'gpu', 1, TWO))).toMatchObject({ ended: { reason: 'released' } });
  });

  it('never drops a slot', () => {
    const state = idle(4);
    expect(resultOf(state, change('grow', 3))).toMatchObject({ outcome: 'wrong_direction' });
    expect(resultOf(state, change('shrink', 5))).toMatchObject({ outcome: 'wrong_direction' });
    expect(listSemaphores(state, '', '', 9)).toMatchObject([{ slots: 4 }]);
  });
});

describe.each([change('shrink', 2), change('delete')])('a change that drops slots ($action)', (command) => {
  it('is rejected while a slot is held or in cool-down', () => {
    const state = emptyState();
    const lease = granted(state, 'gpu', 1, { slots: 3, coolDownMs: 50 });
    expect(resultOf(state, command)).toMatchObject({ outcome: 'in_use', before: { taken: 1 } });
    next(state, expire([lease]));
    expect(resultOf(state, command)).toMatchObject({ outcome: 'in_use', before: { taken: 1 } });
  });

  it('is rejected while a disconnected request waits', () => {
    const state = emptyState();
    const leases = [1, 2, 3].map((request) => granted(state, 'gpu', request, { slots: 3 }));
    queued(state, 'gpu', 4, { slots: 3, waitMs: 9 });
    for (const lease of leases) next(state, release(lease, '', [4]));
    expect(resultOf(state, command)).toMatchObject({ outcome: 'in_use', before: { taken: 0, queueLength: 1 } });
  });

  it('is rejected during a grant freeze', () => {
    const state = idle(3);
    state.grantsFrozen = true;
    expect(resultOf(state, command)).toMatchObject({ outcome: 'in_use' });
  });

  it('does not touch an exclusive domain', () => {
    const state = emptyState();
    granted(state, 'gpu', 1);
    expect(resultOf(state, command)).toEqual({ type: 'semaphoreChanged', outcome: 'not_found', before: undefined });
  });
});

it('rejects the old count after a shrink', () => {
  const state = idle(4);
  next(state, change('shrink', 2));
  expect(resultOf(state, acquire(state, 'gpu', 1, { slots: 4 }))).toMatchObject({ reason: 'slots_differ' });
  expect(granted(state, 'gpu', 2, TWO).domain).toBe('gpu#0');
});

it('gives back the name, the quota and the memory of a deleted semaphore', () => {
  const state = idle(2, emptyState({ limits: { semaphores: 1 } }));
  expect(resultOf(state, acquire(state, 'other', 1, TWO)).type).toBe('overQuota');
  next(state, change('grow', 900));
  next(state, change('delete'));
  expect(state.footprint).toBe(0);
  expect(granted(state, 'gpu', 2).domain).toBe('gpu');
  expect(granted(state, 'other', 3, TWO).domain).toBe('other#0');
});

it('keeps each change through a snapshot and a restart', () => {
  const state = emptyState();
  const table = createTable(state);
  idle(3, state);
  for (const command of [undefined, change('grow', 5), change('shrink', 2), change('delete')]) {
    expect(resultOf(state, command)).toMatchObject(command === undefined ? { type: 'done' } : { outcome: 'done' });
    saveSnapshot(table, state);
    expect(load(table).slots).toEqual(state.slots);
    expect(hashState(load(table))).toBe(hashState(state));
  }
});
