import { expect, it } from 'vitest';
import { isFullOfPermanent } from '../../../src/core/lease/semaphore-quota.js';
import type { State } from '../../../src/core/lease/state.js';
import type { Lease } from '../../../src/core/lease/types.js';
import { hashState } from '../../support/hash-state.js';
import {
  acquire,
  type AcquireCommand,
  BASE,
  createTable,
  domain,
  emptyState,
  END_FREEZE,
  endCoolDown,
  expire,
  granted,
  load,
  next,
  queued,
  release,
  resultOf,
  saveSnapshot,
  withdraw,
} from './kit.js';

const WAITER = 9_000;

/** The first principal may have half of `semaphores`. */
function started(semaphores: number, version = 8, grantsFrozen = false): State {
  const state = emptyState({ limits: { semaphores }, grantsFrozen });
  next(state, { type: 'raiseVersion', version });
  return state;
}

function hold(state: State, name: string, more: Partial<AcquireCommand> = {}): Lease {
  return granted(state, name, state.revision - BASE, { slots: 3, ...more });
}

function use(state: State, name: string, principal = 'client'): void {
  next(state, release(hold(state, name, { principal })));
}

function tryNew(state: State, more: Partial<AcquireCommand> = {}): string {
  return resultOf(state, acquire(state, 'new', state.revision - BASE, { slots: 3, ...more })).type;
}

function names(state: State): string[] {
  return [...state.slots.keys()].sort();
}

it('serves any number of tenants in constant space', () => {
  const state = started(4);
  for (const name of ['10', '11']) use(state, name);
  const { footprint } = state;
  for (let tenant = 12; tenant < 100; tenant++) use(state, String(tenant));
  expect(names(state)).toEqual(['98', '99']);
  expect(state.footprint).toBe(footprint);
});

it('forgets by the last use and then by name, also after a restart', () => {
  const state = started(6);
  const table = createTable(state);
  const first = hold(state, 'a');
  next(state, expire([hold(state, 'c'), hold(state, 'b')]));
  saveSnapshot(table, state);
  next(state, release(first));
  saveSnapshot(table, state);
  for (const member of [load(table), state]) {
    use(member, 'd');
    expect(names(member)).toEqual(['a', 'c', 'd']);
  }
  saveSnapshot(table, state);
  expect(hashState(load(table))).toBe(hashState(state));
});

it.each([{ coolDownMs: 9 }, { minHoldMs: 9 }])('keeps a semaphore during a lease and its %j', (terms) => {
  const state = started(2);
  use(state, 'a');
  const lease = hold(state, 'a', terms);
  expect(tryNew(state)).toBe('overQuota');
  const { closed } = next(state, expire([lease]));
  expect(tryNew(state)).toBe('overQuota');
  expect(isFullOfPermanent(state, 'client')).toBe(false);
  next(state, endCoolDown(closed));
  expect(tryNew(state)).toBe('granted');
});

it('forgets nothing during a grant freeze, and keeps a semaphore that has only a waiter', () => {
  const state = started(2, 8, true);
  queued(state, 'a', WAITER, { slots: 3 });
  next(state, withdraw('a', WAITER));
  expect(tryNew(state, { waitMs: 9 })).toBe('overQuota');
  queued(state, 'a', WAITER + 1, { slots: 3 });
  next(state, END_FREEZE);
  expect(tryNew(state)).toBe('overQuota');
  next(state, withdraw('a', WAITER + 1));
  expect(tryNew(state)).toBe('granted');
});

it.each([
  { version: 8, action: 'grow', slots: 4 },
  { version: 8, action: 'grow', slots: 3 },
  { version: 8, action: 'shrink', slots: 2 },
  { version: 7, action: 'shrink', slots: 2 },
] as const)('keeps a semaphore after a $action to $slots at version $version', ({ version, action, slots }) => {
  const state = started(2, version);
  const table = createTable(state);
  use(state, 'a');
  saveSnapshot(table, state);
  next(state, {
    type: 'changeSemaphore',
    name: domain('a'),
    action,
    slots,
    by: 'ann',
    skippedWaiters: [],
    atUnixMs: 1,
  });
  next(state, { type: 'raiseVersion', version: 8 });
  next(state, release(hold(state, 'a', { slots })));
  saveSnapshot(table, state);
  for (const member of [load(table), state]) {
    expect(tryNew(member)).toBe('overQuota');
    expect(isFullOfPermanent(member, 'client')).toBe(true);
    expect(isFullOfPermanent(member, 'ann')).toBe(false);
  }
});

it('forgets nothing for a request that another quota rejects', () => {
  const state = started(2);
  use(state, 'a');
  next(state, { type: 'limits', by: 'ann', change: { prefixes: [{ prefix: 'new', leases: 0, waiters: 0 }] } });
  expect(tryNew(state)).toBe('overQuota');
  expect(names(state)).toEqual(['a']);
});

it("prefers the principal's own semaphores while the cluster has room", () => {
  const state = started(6);
  for (const name of ['a', 'b']) use(state, name, 'ann');
  for (const name of ['c', 'd', 'e']) use(state, name);
  expect(names(state)).toEqual(['a', 'b', 'd', 'e']);
  for (const name of ['d', 'e', 'f']) hold(state, name);
  expect(names(state)).toEqual(['b', 'd', 'e', 'f']);
  expect(tryNew(state)).toBe('overQuota');
});

it('gives a newcomer up to half of a cluster that other principals have filled', () => {
  const state = started(4);
  for (const name of ['a', 'b', 'c', 'd']) use(state, name, `pod ${name}`);
  for (const name of ['e', 'f', 'g']) use(state, name);
  expect(names(state)).toEqual(['c', 'd', 'f', 'g']);
});

it('grants no old request again, and continues the tokens of a forgotten slot', () => {
  const state = started(2);
  const old = hold(state, 'a');
  next(state, expire([old]));
  use(state, 'b');
  expect(resultOf(state, acquire(state, 'a', 0, { slots: 3, requestId: old.requestId })).type).toBe('ended');
  const successor = hold(state, 'a');
  expect(successor.domain).toBe(old.domain);
  expect(successor.token).toBeGreaterThan(old.token);
});
