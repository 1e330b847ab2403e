import { describe, expect, it } from 'vitest';
import { requestId } from '../../client/world.js';
import type { Step } from '../observation.js';
import { DOMAIN, TTL_MS, acquireOf } from './exchanges.js';
import { LeaderTimingChecker } from './leader-timing.js';

const GRACE_MS = 200;
const WAIT_MS = 300;
const COOL_MS = 100;
/** How late the checker lets a leader be for each of these. */
const LATE_MS = 70;

/** A leader that does only what a test says, and claims for ever to be looking at what it found. */
class Leader {
  readonly faults: string[] = [];
  readonly #coolDowns = new Map<string, object>();
  leadership = {
    ready: {},
    requests: new Map<number, object>(),
    pending: new Map<number, object>(),
    rounds: [],
    waiting: [],
    holderCalls: { waiting: [] },
    largeRenewals: { waiting: [] },
    otherCalls: { waiting: [] },
    waits: { found: {} },
    inheritedCoolDowns: {},
  };
  transfer: object | undefined;
  readonly #judge = new LeaderTimingChecker(({ code, text }) => this.faults.push(`${code} ${text}`));
  readonly #waiters = new Map<number, { readonly domain: string }>();
  readonly #known = new Map<string, unknown>();
  readonly #leases = new Map<string, object>();
  readonly #entries: object[] = [];

  step(at: number, events: readonly object[] = [{ type: 'tick' }]): this {
    const queues = new Map<string, object[]>();
    for (const each of this.#waiters.values()) queues.set(each.domain, [...(queues.get(each.domain) ?? []), each]);
    const context = {
      leadership: this.leadership,
      lease: { queues, coolDowns: this.#coolDowns, leases: this.#leases, requests: { known: this.#known } },
      raft: {
        role: { type: 'leader', transfer: this.transfer },
        log: { compactionPoint: { index: 0 }, entries: this.#entries },
      },
      genesis: { history: { base: 0, start: 0 } },
      codec: { decode: (type: string) => ({ type }) },
      options: { waiterGraceMs: GRACE_MS, timersPerTick: 2 },
    };
    const process = { run: 1, member: { node: 'n1' } };
    this.#judge.stepped({ process, at, time: { nowMs: at }, events, context } as unknown as Step);
    return this;
  }

  /** The nth request waits; before the first step, it is found. */
  queue(n: number, { domain = DOMAIN, waitMs = WAIT_MS }: { domain?: string; waitMs?: number } = {}): this {
    const waiter = { requestId: requestId(n), domain, queuedAt: n, waitMs };
    this.#waiters.set(n, waiter);
    this.#known.set(requestId(n), waiter);
    return this;
  }

  /** A call for it is held, which came at 0. */
  hold(n: number): this {
    this.leadership.requests.set(n, { call: acquireOf(n), arrivedAt: 0 });
    return this;
  }

  letGo(n: number): this {
    this.leadership.requests.delete(n);
    return this;
  }

  leave(n: number, reason = 'left_queue'): this {
    this.#waiters.delete(n);
    this.#known.set(requestId(n), { reason });
    return this;
  }

  propose(type = 'release'): this {
    this.#entries.push({ payload: type });
    return this;
  }

  /** By the last entry. */
  grant(n: number): this {
    this.#waiters.delete(n);
    this.#known.set(requestId(n), DOMAIN);
    this.#leases.set(DOMAIN, { token: this.#entries.length });
    return this;
  }

  close(domain: string = DOMAIN): this {
    this.#coolDowns.set(domain, { domain, ms: COOL_MS });
    return this;
  }

  open(): this {
    this.#coolDowns.clear();
    return this;
  }
}

/** It began at 0 and found nothing. */
const serving = (): Leader => new Leader().step(0);
const called = (waitMs = WAIT_MS): Leader => serving().queue(1, { waitMs }).hold(1).step(0);
const silent = (): Leader => serving().queue(1).step(0);
const cooling = (): Leader => serving().close().step(0);
/** It found two waiters, and the second has called. */
const two = (): Leader => new Leader().queue(1).queue(2).hold(2).step(0);
const only = (fault: RegExp): unknown[] => [expect.stringMatching(fault)];

describe('too late', () => {
  describe.each<[string, () => Leader, number, RegExp]>([
    ['a wait', called, WAIT_MS, /^WAIT .* waits beyond/],
    ['the grace', silent, GRACE_MS, /^WAIT .* no call within the grace/],
    ['the grace after a call', () => called().letGo(1).step(50), 50 + GRACE_MS, /^WAIT .* no call within the grace/],
    ['a held call', () => called(9_000), TTL_MS / 2, /^WAIT .* half its TTL/],
    ['a cool-down', cooling, COOL_MS, /^COOL .* stays in cool-down/],
  ])('%s', (_, make, dueAt, fault) => {
    const last = dueAt + LATE_MS;

    it('ends in time', () => {
      expect(make().step(last).faults).toEqual([]);
      expect(make().step(last + 1).faults).toEqual(only(fault));
    });

    it('need not end without a tick, or while an entry is on its way', () => {
      const leader = make().step(last + 1, []);
      leader.leadership.pending.set(1, {});
      expect(leader.step(last + 1).faults).toEqual([]);
    });

    it('may end later after a hand-over', () => {
      const leader = make();
      leader.transfer = {};
      leader.step(last);
      leader.transfer = undefined;
      expect(leader.step(last + LATE_MS).faults).toEqual([]);
      expect(leader.step(last + LATE_MS + 1).faults).toEqual(only(fault));
    });
  });
});

describe('too early', () => {
  it.each<[string, () => Leader, number, RegExp]>([
    ['a connected waiter leaves', () => called().step(150).leave(1), WAIT_MS, /^WAIT .* leaves its queue/],
    ['a disconnected waiter leaves', () => silent().leave(1), GRACE_MS, /^WAIT .* leaves its queue/],
    ['an inherited waiter is skipped', () => two().propose().grant(2), GRACE_MS, /^FAIR .* is skipped/],
    ['a cool-down ends', () => cooling().open(), COOL_MS, /^COOL .* 1.00 ms early/],
  ])('%s', (_, make, first, fault) => {
    expect(make().step(first).faults).toEqual([]);
    expect(make().step(first - 1).faults).toEqual(only(fault));
  });

  it.each<[string, () => Leader]>([
    ['a request is withdrawn', () => called().leave(1, 'withdrawn')],
    ['the first who was found is granted without a call', () => two().propose().grant(1)],
    ['the second is granted by its own call', () => two().propose('acquire').grant(2)],
    ['who has called and gone is passed over', () => two().hold(1).step(0).letGo(1).propose().grant(2)],
  ])('not when %s', (_, make) => {
    expect(make().step(1).faults).toEqual([]);
  });
});

it('a domain is handed over by an entry from before the last call ended', () => {
  expect(called().propose().letGo(1).step(1).grant(1).step(2).faults).toEqual([]);
  expect(called().letGo(1).step(1).propose().grant(1).step(2).faults).toEqual(only(/^FAIR .* last call had ended/));
});

describe('what a new leader found', () => {
  /** How many ticks pass without a fault when all is overdue; steps without a tick come between. */
  function spared(leader: Leader): number {
    for (let ticks = 0; ticks < 10; ticks++) if (leader.step(1_000, []).step(1_000).faults.length > 0) return ticks;
    return Infinity;
  }

  it('has a tick for each queue', () => {
    expect(spared(new Leader().queue(1).queue(2).queue(3).step(0))).toBe(1);
    expect(spared(new Leader().queue(1).queue(2, { domain: 'e' }).step(0))).toBe(2);
  });

  it('has a tick for each `timedPerTick` cool-downs', () => {
    expect(spared(new Leader().close('a').close('b').step(0))).toBe(1);
    expect(spared(new Leader().close('a').close('b').close('c').step(0))).toBe(2);
  });

  it('has none for what came later', () => {
    expect(spared(new Leader().queue(1).step(0).queue(2, { domain: 'e' }))).toBe(1);
  });

  it('has them anew in each leadership', () => {
    const leader = cooling().step(1).step(2);
    leader.leadership = { ...leader.leadership };
    expect(spared(leader.step(3))).toBe(1);
  });
});
