/** Tests the leader's clock alone: how much of its queue it processes at a time, and forced expiry. */
import { describe, expect, it } from 'vitest';
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Lease } from '../../../../src/core/lease/types.js';
import {
  createClock,
  deadlineOf,
  expireNow,
  leaderTtl,
  renewTimer,
  startTimer,
  stopTimer,
  takeDue,
  inheritLeases,
  type LeaseTimer,
  timerOf,
  startInheritedTimers,
} from '../../../../src/core/replica/expiry/clock.js';

const FLAGGED = (): boolean => true;

function clockOf(count: number) {
  const clock = createClock();
  const all = Array.from({ length: count }, (_, at) => {
    const lease = { domain: `d${at}`, token: at + 1, ttlMs: 10_000 } as unknown as Lease;
    return startTimer(clock, lease, at, 10_000);
  });
  return { clock, all };
}

function nth(all: readonly LeaseTimer[], at: number): LeaseTimer {
  const found = all[at];
  if (found === undefined) throw new RangeError(`no lease ${at}`);
  return found;
}

function leaseOf(at: number, rest: Partial<Lease> = {}): Lease {
  return { domain: `d${at}`, token: at + 1, ttlMs: 10_000, checkpointLeftMs: undefined, ...rest } as unknown as Lease;
}

describe('the leases that a leader inherits', () => {
  const LEFT_MS = leaderTtl(10_000);

  function found(count: number) {
    const leases = new Map(Array.from({ length: count }, (_, at) => [at, leaseOf(at)]));
    const clock = createClock();
    inheritLeases(clock, leases.values(), 1_000, new Map());
    return { leases, clock };
  }

  it('get timers a few at a time, counted from the start of the leadership', () => {
    const { clock } = found(10);
    expect(clock.timers.size).toBe(0);
    for (const timed of [4, 8, 10, 10]) {
      startInheritedTimers(clock, 4);
      expect(clock.timers.size).toBe(timed);
    }
    expect(clock.inherited).toBeUndefined();
    expect([...clock.timers.values()].map(({ deadline }) => deadline)).toEqual(Array(10).fill(1_000 + LEFT_MS));
  });

  it('get a timer at once on lookup, which respects a checkpoint and is not reset later', () => {
    const { clock, leases } = found(3);
    const flagged = leaseOf(1, { checkpointLeftMs: 70 });
    leases.set(1, flagged);
    expect(deadlineOf(clock, flagged)).toBe(1_070);
    expect(timerOf(clock, flagged)).toMatchObject({ deadline: 1_070, renewedAt: 1_000 });
    renewTimer(timerOf(clock, leaseOf(2)), 5_000);
    startInheritedTimers(clock, 10);
    expect([...clock.timers.values()].map(({ domain, deadline }) => [domain, deadline]).sort()).toEqual([
      ['d0', 1_000 + LEFT_MS],
      ['d1', 1_070],
      ['d2', 5_000 + LEFT_MS],
    ]);
    expect(deadlineOf(clock, leaseOf(2))).toBe(5_000 + LEFT_MS);
    expect(takeDue(clock, 1_070, 10, () => false).expire.map(({ domain }) => domain)).toEqual(['d1']);
  });

  it('get no timer if they have already ended, and a successor lease keeps its own deadline', () => {
    const { clock, leases } = found(3);
    leases.delete(0);
    stopTimer(clock, 'd0' as Domain, 1 as Revision);
    leases.delete(1);
    stopTimer(clock, 'd1' as Domain, 2 as Revision);
    const next = leaseOf(1, { token: 50 as Revision });
    leases.set(1, next);
    startTimer(clock, next, 4_000, 6_000);
    startInheritedTimers(clock, 10);
    expect([...clock.timers.values()].map(({ token, deadline }) => [token, deadline]).sort()).toEqual([
      [3, 1_000 + LEFT_MS],
      [50, 10_000],
    ]);
  });

  it('have no deadline before the leader has started', () => {
    expect(deadlineOf(createClock(), leaseOf(0))).toBeUndefined();
    expect(() => timerOf(createClock(), leaseOf(0))).toThrow('has no timer');
  });
});

describe('takeDue', () => {
  it('requeues a bounded number of renewed leases per call, and continues in the next call', () => {
    const { clock, all } = clockOf(100);
    for (const timed of all) renewTimer(timed, 4_000);
    const left = (): number => all.filter(({ queuedAt }) => queuedAt <= 5_100).length;
    for (const count of [80, 60, 40, 20, 0]) {
      expect(takeDue(clock, 5_100, 2, () => false)).toEqual({ expire: [], checkpoint: [] });
      expect(left()).toBe(count);
    }
    expect(takeDue(clock, 9_000, 100, () => false).checkpoint).toHaveLength(100);
  });
});

describe('expireNow', () => {
  it.each([0, 1, 17, 98, 99])('makes lease %i due once, and keeps the other deadlines', (which) => {
    const { clock, all } = clockOf(100);
    const ended = nth(all, which);
    expireNow(clock, ended, 50);
    expireNow(clock, ended, 60);
    expect(takeDue(clock, 60, 1_000, FLAGGED).expire).toEqual([ended]);
    ended.expiring = [];
    // An expiry that is already in flight is not repeated.
    expireNow(clock, ended, 70);
    expect(takeDue(clock, 9_999, 1_000, FLAGGED).expire).toEqual([]);
    const later: LeaseTimer[] = [];
    for (let now = 10_000; now < 10_100; now++) later.push(...takeDue(clock, now, 1_000, FLAGGED).expire);
    expect(later).toEqual(all.filter((timed) => timed !== ended));
    expect(clock.queue.first).toBeUndefined();
  });

  it('ignores a lease that has already ended', () => {
    const { clock, all } = clockOf(3);
    const first = nth(all, 0);
    stopTimer(clock, 'd0' as Domain, 1 as Revision);
    expireNow(clock, first, 5);
    expect(takeDue(clock, 20_000, 1_000, FLAGGED).expire).toEqual([all[1], all[2]]);
  });
});
