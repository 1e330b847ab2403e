/** The data that the state maintains incrementally must equal the data that a fresh load of its records computes. */
import { expect, it } from 'vitest';
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';
import type { Command } from '../../../src/core/lease/commands.js';
import { hashInSteps } from '../../../src/core/lease/hash.js';
import { createState } from '../../../src/core/lease/load.js';
import { allRecords } from '../../../src/core/lease/records.js';
import { type State, summaryOf } from '../../../src/core/lease/state.js';
import { hashState } from '../../support/hash-state.js';
import { acquire, emptyState, endCoolDown, endWait, expire, NUMBERING, next, release } from './kit.js';
import { EXTENDED_TAG, sized } from '../../support/gate.js';

const SEEDS = sized([1], [1, 2, 3]);

/** A state with more names than a block of the sorted list holds, and a function that applies a random entry to it. */
function busyState(seed: number): { state: State; change: () => void } {
  const random = createRandom(seed);
  const state = emptyState({ keep: 200 });
  let requests = 0;
  const change = (): void => {
    next(state, randomCommand(state, random, ++requests));
  };
  for (let entry = 0; entry < 4_000; entry++) change();
  return { state, change };
}

function randomCommand(state: State, random: Random, request: number): Command {
  const pick = <T>(items: Iterable<T>): T | undefined => {
    const all = [...items];
    return all[nextInt(random, 0, Math.max(0, all.length - 1))];
  };
  const kind = nextInt(random, 0, 14);
  const lease = kind < 4 ? pick(state.leases.values()) : undefined;
  if (lease !== undefined) {
    if (kind === 0) return { type: 'checkpoint', leases: [{ domain: lease.domain, token: lease.token, leftMs: 5 }] };
    if (kind === 1) return expire([lease]);
    // Skipping every waiter leaves a name that has a queue and no lease.
    const waiters = (state.queues.get(lease.domain) ?? []).map(({ requestId }) => parseInt(requestId.slice(-12), 16));
    return release(lease, '', kind === 2 ? waiters : []);
  }
  const coolDown = kind === 4 && request % 4 === 0 ? pick(state.coolDowns.values()) : undefined;
  if (coolDown !== undefined) return endCoolDown([coolDown]);
  if (kind === 5) return endWait([nextInt(random, 1, request)]);
  const number = nextInt(random, 0, 999);
  return acquire(state, `d${number}`, request, {
    waitMs: 1_000,
    slots: number % 50 === 0 ? 3 : 1,
    coolDownMs: 100 * (request % 2),
    metadata: request % 3 === 0 ? [['k', `v${request}`]] : [],
    ...(number % 3 === 0 && request % 4 > 0 && { shared: true, slots: 1, coolDownMs: 0 }),
  });
}

function reloaded(state: State): State {
  return createState(summaryOf(state), NUMBERING, state.revision, allRecords(state));
}

it.each(SEEDS)(
  'an incremental hash is that of its starting revision, despite later entries (seed %i)',
  { tags: [EXTENDED_TAG] },
  (seed) => {
    const { state, change } = busyState(seed);
    const expected = hashState(state);
    const steps = hashInSteps(state);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) change();
    expect(step.value).toBe(expected);
    expect(hashState(state)).not.toBe(expected);
    expect(state.scans).toEqual([]);
  },
);

it.each(SEEDS)('the footprint equals that of the reloaded state (seed %i)', { tags: [EXTENDED_TAG] }, (seed) => {
  const { state } = busyState(seed);
  expect(state.footprint).toBeGreaterThan(0);
  expect(state.footprint).toBe(reloaded(state).footprint);
});

it.each(SEEDS)(
  'a new prefix quota counts the existing leases and waiters (seed %i)',
  { tags: [EXTENDED_TAG] },
  (seed) => {
    const { state } = busyState(seed);
    const prefixes = ['a', 'd', 'd1', 'd50', 'd999', 'z'].map((prefix) => ({ prefix, leases: 1, waiters: 1 }));
    next(state, { type: 'limits', change: { prefixes }, by: 'ann' });
    expect(state.counts.prefixes).toEqual(reloaded(state).counts.prefixes);
  },
);
