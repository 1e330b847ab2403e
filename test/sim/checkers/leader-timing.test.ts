import { describe, expect, it } from 'vitest';
import { requestId } from '../../client/world.js';
import type { Step } from '../observation.js';
import { DOMAIN, TTL_MS, acquireOf } from './exchanges.js';
import { LeaderTimingChecker } from './leader-timing.js';

const GRACE_MS = 200;
const WAIT_MS = 300;
const COOL_MS = 100;
/** The lateness that the checker tolerates for each of these times. */
const LATE_MS = 70;

/** A fake leader that does only what a test says. It always reports that it is still scanning its inherited state. */
class Leader {
  readonly faults: string[] = [];
  readonly #coolDowns = new Map<string, object>();
  leadership = {
    ready: {},
    revisions: { grantsBlocked: false },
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
    const requests = { open: this.#known, finished: { byId: () => undefined } };
    const context = {
      leadership: this.leadership,
      lease: { queues, coolDowns: this.#coolDowns, leases: this.#leases, requests, skipped: 0 },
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

  /** Queues the nth request. A request queued before the first step counts as inherited. */
  queue(n: number, { domain = DOMAIN, waitMs = WAIT_MS }: { domain?: string; waitMs?: number } = {}): this {
    const waiter = { requestId: requestId(n), domain, queuedAt: n, waitMs };
    this.#waiters.set(n, waiter);
    this.#known.set(requestId(n), waiter);
    return this;
  }

  /** Opens a long poll for the nth request, with arrival time 0. */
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

  /** Grants the nth request by the last log entry. */
  grant(n: number): this {
    this.#waiters.delete(n);
    this.#known.set(requestId(n), DOMAIN);
    this.#leases.set(DOMAIN, { token: this.#entries.length });
    return this;
  }

  close(domain: string = DOMAIN): this {
    this.#coolDowns.set(domain, { domain, since: 1, ms: COOL_MS });
    return this;
  }

  open(): this {
    this.#coolDowns.clear();
    return this;
  }
}

/** Returns a leader that started at time 0 and inherited nothing. */
const serving = (): Leader => new Leader().step(0);
const called = (waitMs = WAIT_MS): Leader => serving().queue(1, { waitMs }).hold(1).step(0);
const silent = (): Leader => serving().queue(1).step(0);
const cooling = (): Leader => serving().close().step(0);
/** Returns a leader that inherited two waiters, of which the second is connected. */
const two = (): Leader => new Leader().queue(1).queue(2).hold(2).step(0);
const only = (fault: RegExp): unknown[] => [expect.stringMatching(fault)];

describe('the check for lateness', () => {
  describe.each<[string, () => Leader, number, RegExp]>([
    ['a wait', called, WAIT_MS, /^WAIT .* waits beyond/],
    ['the grace period', silent, GRACE_MS, /^WAIT .* no call within the grace/],
    ['the grace after a call', () => called().letGo(1).step(50), 50 + GRACE_MS, /^WAIT .* no call within the grace/],
    ['a long poll', () => called(9_000), TTL_MS / 2, /^WAIT .* half its TTL/],
    ['a cool-down', cooling, COOL_MS, /^COOL .* stays in cool-down/],
  ])('%s', (_, make, dueAt, fault) => {
    const last = dueAt + LATE_MS;

    it('must end in time', () => {
      expect(make().step(last).faults).toEqual([]);
      expect(make().step(last + 1).faults).toEqual(only(fault));
    });

    it('need not end without a tick, or while an entry is in flight', () => {
      const leader = make().step(last + 1, []);
      leader.leadership.pending.set(1, {});
      expect(leader.step(last + 1).faults).toEqual([]);
    });

    it('may end later after a leadership transfer', () => {
      const leader = make();
      leader.transfer = {};
      leader.step(last);
      leader.transfer = undefined;
      expect(leader.step(last + LATE_MS).faults).toEqual([]);
      expect(leader.step(last + LATE_MS + 1).faults).toEqual(only(fault));
    });
  });
});

describe('the check for early actions', () => {
  it.each<[string, () => Leader, number, RegExp]>([
    ['a connected waiter leaves', () => called().step(150).leave(1), WAIT_MS, /^WAIT .* leaves its queue/],
    ['a disconnected waiter leaves', () => silent().leave(1), GRACE_MS, /^WAIT .* leaves its queue/],
    ['an inherited waiter is skipped', () => two().propose().grant(2), GRACE_MS, /^FAIR .* is skipped/],
    ['a cool-down ends', () => cooling().open(), COOL_MS, /^COOL .* 1.00 ms early/],
  ])('reports when %s too early', (_, make, first, fault) => {
    expect(make().step(first).faults).toEqual([]);
    expect(make().step(first - 1).faults).toEqual(only(fault));
  });

  it.each<[string, () => Leader]>([
    ['a request is withdrawn', () => called().leave(1, 'withdrawn')],
    ['the first inherited waiter is granted without a call', () => two().propose().grant(1)],
    ['the second waiter is granted by its own call', () => two().propose('acquire').grant(2)],
    ['a waiter that has disconnected is skipped', () => two().hold(1).step(0).letGo(1).propose().grant(2)],
  ])('reports nothing when %s', (_, make) => {
    expect(make().step(1).faults).toEqual([]);
  });
});

it('a handoff is fair only if its entry was proposed before the last call of the waiter ended', () => {
  expect(called().propose().letGo(1).step(1).grant(1).step(2).faults).toEqual([]);
  expect(called().letGo(1).step(1).propose().grant(1).step(2).faults).toEqual(only(/^FAIR .* last call had ended/));
});

describe('a new leader', () => {
  /** Counts the ticks without a violation when everything is overdue. Steps without a tick run between them. */
  function spared(leader: Leader): number {
    for (let ticks = 0; ticks < 10; ticks++) if (leader.step(1_000, []).step(1_000).faults.length > 0) return ticks;
    return Infinity;
  }

  it('gets an extra tick for each inherited queue', () => {
    expect(spared(new Leader().queue(1).queue(2).queue(3).step(0))).toBe(1);
    expect(spared(new Leader().queue(1).queue(2, { domain: 'e' }).step(0))).toBe(2);
  });

  it('gets an extra tick for each `timersPerTick` inherited cool-downs', () => {
    expect(spared(new Leader().close('a').close('b').step(0))).toBe(1);
    expect(spared(new Leader().close('a').close('b').close('c').step(0))).toBe(2);
  });

  it('gets no extra tick for a queue that it did not inherit', () => {
    expect(spared(new Leader().queue(1).step(0).queue(2, { domain: 'e' }))).toBe(1);
  });

  it('gets the extra ticks again in each term', () => {
    const leader = cooling().step(1).step(2);
    leader.leadership = { ...leader.leadership };
    expect(spared(leader.step(3))).toBe(1);
  });
});
