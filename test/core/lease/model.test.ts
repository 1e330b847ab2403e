// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/core/lease/commands.js';
import { createState } from '../../../src/core/lease/load.js';
import { describeEnd, listNames, position, queueOf } from '../../../src/core/lease/lookup.js';
import { allRecords, changedBytes } from '../../../src/core/lease/records.js';
import { type State, summaryOf } from '../../../src/core/lease/state.js';
import type { Applied, Lease } from '../../../src/core/lease/types.js';
import { hashState } from '../../support/hash-state.js';
import {
  contents,
  createTable,
  saveSnapshot,
  emptyState,
  NUMBERING,
  inOrder,
  load,
  next,
  summary,
  type SummaryOptions,
} from './kit.js';
import { LeaseModel, presented } from './model.js';
import { commandOf, operation, SMALL_LIMITS } from './operations.js';
import { sized } from '../../support/gate.js';

const options = (grantsFrozen: boolean): SummaryOptions => ({ keep: 3, grantsFrozen, limits: SMALL_LIMITS });
const holds = fc.oneof({ arbitrary: fc.constant(false), weight: 3 }, { arbitrary: fc.constant(true), weight: 1 });
const many = { minLength: 1, maxLength: 150, size: 'max' } as const;
const operations = fc.array(operation, many);

/** The same state, loaded from its records in reverse order. */
function reloaded(state: State): State {
  return createState(summaryOf(state), NUMBERING, state.revision, [...allRecords(state)].reverse());
}

describe('apply, over random commands with small limits', () => {
  it('matches the model in results, changes and state, also across reloads', async () => {
    const steps = fc.array(fc.record({ one: operation, reload: fc.nat({ max: 7 }) }), many);
    await fc.assert(
      fc.property(steps, holds, (list, grantsFrozen) => {
        let state = emptyState(options(grantsFrozen));
        const model = new LeaseModel(summary(options(grantsFrozen)));
        for (const { one, reload } of list) {
          const { leases, waiters, coolDowns } = model;
          const before = { leases, waiters, coolDowns: [...coolDowns] };
          const command = commandOf(one, model);
          const applied = next(state, command, 0);
          expect(applied.result).toEqual(model.apply(0, command));
          expect(inOrderOf(applied)).toEqual(changesOf(model, before));
          if (reload === 0) state = reloaded(state);
          compareState(state, model);
        }
      }),
      { numRuns: sized(30, 150) },
    );
  });

  it('gives increasing tokens in each domain and slot, and at most one grant per domain in an entry', async () => {
    await fc.assert(
      fc.property(operations, (list) => {
        const model = new LeaseModel(summary(options(false)));
        const state = emptyState(options(false));
        const newest = new Map<string, number>();
        for (const one of list) {
          const command = commandOf(one, model);
          model.apply(0, command);
          const { granted } = next(state, command, 0);
          // The grants of one entry share its token, so they must be for different domains.
          expect(new Set(granted.map(({ domain }) => domain)).size).toBe(granted.length);
          for (const { domain, token } of granted) {
            expect(token).toBeGreaterThan(newest.get(domain) ?? 0);
            expect(token).toBe(state.revision);
            newest.set(domain, token);
          }
        }
      }),
      { numRuns: sized(8, 40) },
    );
  });
});

describe('the records, over random commands', () => {
  it('restore the state with the same hash after every entry, when loaded in reverse order', async () => {
    await fc.assert(
      fc.property(operations, holds, (list, grantsFrozen) => {
        const model = new LeaseModel(summary(options(grantsFrozen)));
        const state = emptyState(options(grantsFrozen));
        for (const one of list) {
          const command = commandOf(one, model);
          model.apply(0, command);
          next(state, command, 0);
          const again = reloaded(state);
          expect(hashState(again)).toBe(hashState(state));
          expect(contents(allRecords(again))).toEqual(contents(allRecords(state)));
          expect(summaryOf(again)).toEqual(summaryOf(state));
          expect(again.counts).toEqual(state.counts);
          expect(again.slots).toEqual(state.slots);
          expect(again.shared).toEqual(state.shared);
        }
      }),
      { numRuns: sized(8, 40) },
    );
  });

  it('give the same state for any snapshot schedule, also across restarts', async () => {
    const step = { one: operation, cutA: fc.boolean(), cutB: fc.nat({ max: 9 }), restart: fc.nat({ max: 9 }) };
    await fc.assert(
      fc.property(fc.array(fc.record(step), many), (list) => {
        const model = new LeaseModel(summary(options(false)));
        const a = emptyState(options(false));
        let b = emptyState(options(false));
        const tableA = createTable(a);
        const tableB = createTable(b);
        let sinceCut: (Command | undefined)[] = [];
        for (const { one, cutA, cutB, restart } of list) {
          const command = commandOf(one, model);
          model.apply(0, command);
          const expected = next(a, command, 0);
          expect(next(b, command, 0)).toEqual(expected);
          sinceCut.push(command);
          if (cutA) {
            saveSnapshot(tableA, a);
            expect(changedBytes(a)).toBe(0);
            expect(hashState(load(tableA))).toBe(hashState(a));
          }
          if (cutB === 0) {
            saveSnapshot(tableB, b);
            sinceCut = [];
          }
          if (restart === 0) {
            b = load(tableB);
            for (const entry of sinceCut) next(b, entry, 0);
          }
          expect(hashState(b)).toBe(hashState(a));
        }
        saveSnapshot(tableA, a);
        saveSnapshot(tableB, b);
        const { leases, waiters, coolDowns, semaphore } = inOrder(model);
        expect(contents(tableA.records.values())).toMatchObject({ leases, waiters, coolDowns, semaphore });
        expect(hashState(load(tableB))).toBe(hashState(load(tableA)));
      }),
      { numRuns: sized(12, 60) },
    );
  });
});

/** The changes of an entry, with each list sorted. */
function inOrderOf({ granted, ended, queued, left, closed, opened }: Applied): object {
  return {
    granted: granted.map(leaseKey).sort(),
    ended: ended.map(({ lease, reason }) => `${leaseKey(lease)} ${reason}`).sort(),
    queued,
    left: left.map((waiter) => waiter.queuedAt).sort(),
    closed: closed.map((one) => `${one.domain} ${one.since} ${one.ms}`).sort(),
    opened: opened.map((one) => `${one.domain} ${one.since} ${one.ms}`).sort(),
  };
}

/** The same changes for the model, found by comparing it with its previous state. */
function changesOf(model: LeaseModel, before: Pick<LeaseModel, 'leases' | 'waiters' | 'coolDowns'>): object {
  const { leases, waiters, coolDowns, finished, revision } = model;
  const gone = before.leases.filter((lease) => model.live(lease) === undefined);
  const ended = gone.map((lease) => {
    const over = finished.find((one) => one.requestId === lease.requestId && one.finishedAt === revision);
    return `${leaseKey(lease)} ${over?.reason}`;
  });
  const coolDownKey = (one: (typeof coolDowns)[number]): string => `${one.domain} ${one.since} ${one.ms}`;
  const closedNow = coolDowns.map(coolDownKey);
  const closedBefore = before.coolDowns.map(coolDownKey);
  return {
    granted: leases
      .filter((lease) => lease.token === revision)
      .map(leaseKey)
      .sort(),
    ended: ended.sort(),
    queued: waiters.find((waiter) => waiter.queuedAt === revision),
    left: before.waiters
      .filter((waiter) => !waiters.includes(waiter))
      .map((waiter) => waiter.queuedAt)
      .sort(),
    closed: closedNow.filter((key) => !closedBefore.includes(key)).sort(),
    opened: closedBefore.filter((key) => !closedNow.includes(key)).sort(),
  };
}

function leaseKey({ domain, token }: Lease): string {
  return `${domain} ${token}`;
}

function compareState(state: State, model: LeaseModel): void {
  expect(contents(allRecords(state))).toEqual(inOrder(model));
  const { forgotten, grantsFrozen, limits, clusterVersion } = model;
  expect(summaryOf(state)).toEqual({
    forgotten,
    grantsFrozen,
    limits,
    ...(clusterVersion > 1 && { clusterVersion, skipped: 0 }),
  });
  const shown = model.namesInUse();
  expect(listNames(state, '', '', shown.length + 1)).toEqual(shown);
  for (const waiter of model.waiters) {
    const place = model.queue(waiter.domain).indexOf(waiter);
    expect(queueOf(state, waiter.domain)[place]).toEqual(waiter);
    expect(queueOf(state, waiter.domain).map((one) => position(state, one))[place]).toBe(place + 1);
  }
  for (const lease of model.everGranted.slice(-8).flatMap((one) => (one.shared ? [one, presented(one)] : [one]))) {
    if (model.live(lease) === undefined) expect(describeEnd(state, lease)).toEqual(model.describeEnd(lease));
  }
}
