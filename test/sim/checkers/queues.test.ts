import { describe, expect, it } from 'vitest';
import { requestId } from '../../client/world.js';
import { Coverage } from '../coverage.js';
import type { Process, Step } from '../observation.js';
import { DOMAIN, INCARNATION, acquireOf } from './exchanges.js';
import { QueueChecker } from './queues.js';

const PROCESS = { run: 1, genesis: { incarnation: INCARNATION, history: { base: 0, start: 0 } } } as unknown as Process;

/** A fake leader process. A test sets its events and its tables after each step. */
class Leader {
  readonly faults: string[] = [];
  readonly judge = new QueueChecker(({ code }) => {
    this.faults.push(code);
  }, new Coverage());
  /** The numbers of the waiting requests, in queue order. */
  waiting: number[] = [];
  /** Token by domain or slot. */
  readonly leases = new Map<string, { token: number }>();
  readonly granted = new Map<number, string>();
  readonly slots = new Map<string, { semaphore: { slots: number } }>();
  readonly coolDowns = new Map<string, unknown>();
  /** The numbers of the requests that an EndWait in flight names. */
  ending: number[] = [];
  /** The last log index. All but the last `behind` entries are committed. */
  end = 1;
  behind = 0;
  readonly #waiters = new Map<number, object>();

  constructor() {
    this.judge.started(PROCESS);
  }

  step(at: number, events: readonly unknown[] = [{ type: 'tick' }]): void {
    const queue = this.waiting.map((n) => this.#waiter(n));
    const known = new Map<string, unknown>(this.waiting.map((n, place) => [requestId(n), queue[place]]));
    for (const [n, place] of this.granted) known.set(requestId(n), place);
    const { leases, slots, coolDowns } = this;
    const lease = {
      queues: new Map([[DOMAIN, queue]]),
      requests: { open: known, finished: { byId: () => undefined } },
      holding: false,
      skipped: 0,
      ...{ leases, slots, coolDowns },
    };
    const waits = this.ending.map((n) => ({ requestId: requestId(n) }));
    const pending = new Map([[1, { command: { type: 'endWait', waits } }]]);
    const log = { compactionPoint: { index: this.end }, entries: [] };
    const commit = this.end - this.behind;
    const context = {
      lease,
      leadership: {
        ready: 1,
        term: 1,
        revisions: { grantsBlocked: false },
        pending,
        waits: { unoffered: new Set([DOMAIN]) },
      },
      raft: { role: { type: 'leader', transfer: undefined }, log, commit },
      applied: commit,
    };
    this.judge.stepped({ process: PROCESS, at, time: { nowMs: at }, events, effects: [], context } as unknown as Step);
  }

  /** Opens a long poll for the nth request. */
  called(n: number, at: number): void {
    this.step(at, [{ type: 'call', id: n, call: acquireOf(n) }]);
  }

  /** Proposes and then applies the entry that hands the domain to the nth request. */
  grant(n: number, at: number): void {
    this.end++;
    this.behind = 1;
    this.step(at);
    this.behind = 0;
    this.waiting = this.waiting.filter((other) => other !== n);
    this.granted.set(n, DOMAIN);
    this.leases.set(DOMAIN, { token: this.end });
    this.step(at + 1);
  }

  #waiter(n: number): object {
    const waiter = this.#waiters.get(n) ?? { requestId: requestId(n), domain: DOMAIN, queuedAt: n };
    this.#waiters.set(n, waiter);
    return waiter;
  }
}

/** Returns a leader with two waiters for a held domain. Only the waiters in `called` are connected. */
function two(...called: readonly number[]): Leader {
  const leader = new Leader();
  leader.leases.set(DOMAIN, { token: 1 });
  leader.waiting = [1, 2];
  leader.step(0);
  for (const n of called) leader.called(n, n);
  return leader;
}

describe('the FAIR check', () => {
  it('accepts a grant to the first of two waiters', () => {
    const leader = two(1, 2);
    leader.grant(1, 10);
    expect(leader.faults).toEqual([]);
  });

  it('rejects a grant to the second waiter while the first is connected', () => {
    const leader = two(1, 2);
    leader.grant(2, 10);
    expect(leader.faults).toEqual(['FAIR']);
  });

  it('accepts a grant to the second waiter if the first never connected or has disconnected', () => {
    const never = two(2);
    never.grant(2, 10);
    const cancelled = two(1, 2);
    cancelled.step(5, [{ type: 'cancel', id: 1 }]);
    cancelled.grant(2, 10);
    expect([...never.faults, ...cancelled.faults]).toEqual([]);
  });

  it('accepts a grant to the second waiter while an EndWait for the first is in flight', () => {
    const leader = two(1, 2);
    leader.ending = [1];
    leader.grant(2, 10);
    expect(leader.faults).toEqual([]);
  });
});

describe('the FREE check', () => {
  it.each<[string, (leader: Leader) => void, string[]]>([
    [
      'free',
      (leader) => {
        leader.leases.clear();
      },
      ['FREE'],
    ],
    ['held', () => undefined, []],
    [
      'cooling down',
      (leader) => {
        leader.leases.clear();
        leader.coolDowns.set(DOMAIN, {});
      },
      [],
    ],
  ])('classifies a domain that is %s and has a connected waiter', (_, change, codes) => {
    const leader = two(1);
    change(leader);
    leader.step(100);
    leader.step(120);
    leader.step(125, []);
    expect(leader.faults).toEqual([]);
    leader.step(130);
    expect(leader.faults).toEqual(codes);
  });

  it('accepts a free domain without a connected waiter', () => {
    const leader = two();
    leader.leases.clear();
    leader.step(100);
    leader.step(600);
    expect(leader.faults).toEqual([]);
  });
});

describe('the SLOTS check', () => {
  const counts = (slots: number) => ({ semaphore: { slots } });

  it.each<[string, (leader: Leader) => void, string[]]>([
    ['accepts a semaphore with all slots held', (leader) => leader.leases.set('d#1', { token: 2 }), []],
    ['rejects a slot beyond the last', (leader) => leader.leases.set('d#2', { token: 2 }), ['SLOTS']],
    ['rejects a lease on the semaphore itself', (leader) => leader.leases.set('d', { token: 2 }), ['SLOTS']],
    ['rejects the deletion of a held semaphore', (leader) => leader.slots.delete('d'), ['SLOTS']],
    ['rejects a slot without a semaphore', (leader) => leader.leases.set('e#0', { token: 2 }), ['SLOTS']],
  ])('%s', (_, change, codes) => {
    const leader = new Leader();
    leader.slots.set('d', counts(2));
    leader.leases.set('d#0', { token: 1 });
    leader.step(0);
    change(leader);
    leader.end++;
    leader.step(1);
    expect(leader.faults).toEqual(codes);
  });
});
