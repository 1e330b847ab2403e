/** A waiter that left its queue gets a response at once, unless the call must wait for its own entry or a round. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/lease/commands.js';
import type { Waiter } from '../../../src/lease/types.js';
import type { OpenCall } from './calls.js';
import type { LeaseModel } from './lease-model.js';
import { type StepConditions, Waits } from './waits.js';

const GRACE_MS = 5_000;
const ID = 'r1';
const WAITER = { requestId: ID, domain: 'd', queuedAt: 3, waitMs: 60_000 } as unknown as Waiter;
const FREEING = { type: 'expire', term: 1, leases: [], atUnixMs: 0 } as unknown as Command;
const ACQUIRE = { type: 'acquire', requestId: ID } as unknown as Command;

/** A leader that inherited one waiter. Each step takes 10 ms. */
class Leader {
  readonly faults: string[] = [];
  readonly #leases = {
    index: 3,
    holding: false,
    waiting: [WAITER],
    ids: new Map<string, unknown>([[ID, WAITER]]),
    left: [] as Waiter[],
    granted: [] as { requestId: string }[],
    queueOf: () => [],
    isTaken: () => true,
  };
  readonly #waits = new Waits(1, this.#model, 0, GRACE_MS, 0);

  get #model(): LeaseModel {
    return this.#leases as unknown as LeaseModel;
  }

  came(id: number, step: number): void {
    const call = { id, call: { type: 'acquire', requestId: ID }, ended: false, since: { step }, holdUntil: Infinity };
    this.#waits.callArrived(call as unknown as OpenCall);
  }

  appended(command: Command, index: number, step: number): void {
    this.#waits.proposed(command, index, this.#model, this.#moment(step), (text) => this.faults.push(text));
  }

  /** Applies the entry at `index`, which grants the waiter. The step ends without any response. */
  granted(command: Command, index: number, step: number): void {
    Object.assign(this.#leases, { index, left: [WAITER], granted: [{ requestId: ID }], waiting: [] });
    this.#leases.ids.set(ID, { domain: 'd', token: index });
    this.#waits.applied(this.#model, command, [], () => 2, this.#moment(step));
    this.#waits.settle(this.#model, this.#moment(step), (text) => this.faults.push(text));
  }

  #moment(step: number): StepConditions {
    const called = new Set([ID]);
    return { step, nowMs: 10 * step, ticked: true, transferring: false, loaded: false, called };
  }
}

const UNANSWERED = [
  expect.stringMatching(/^does not respond to call \d, although r1 left its queue at index 4$/) as string,
];

describe('a call for a waiter that an entry granted', () => {
  it('must get its response when the entry is applied', () => {
    const leader = new Leader();
    leader.came(1, 1);
    leader.appended(FREEING, 4, 2);
    leader.granted(FREEING, 4, 3);
    expect(leader.faults).toEqual(UNANSWERED);
  });

  it('may wait for a ReadIndex round if it arrived in or after the step that appended the entry', () => {
    for (const cameIn of [2, 3]) {
      const leader = new Leader();
      leader.appended(FREEING, 4, 2);
      leader.came(1, cameIn);
      leader.granted(FREEING, 4, 3);
      expect(leader.faults, `${cameIn}`).toEqual([]);
    }
  });

  it('may wait for its own Acquire entry, but a second call may not', () => {
    for (const [calls, faults] of [
      [1, []],
      [2, UNANSWERED],
    ] as const) {
      const leader = new Leader();
      for (let id = 1; id <= calls; id++) leader.came(id, 1);
      leader.appended(FREEING, 4, 2);
      leader.appended(ACQUIRE, 5, 2);
      leader.granted(FREEING, 4, 3);
      expect(leader.faults).toEqual(faults);
    }
  });

  it('must get its response at once if its own entry made the grant', () => {
    const leader = new Leader();
    leader.came(1, 1);
    leader.appended(ACQUIRE, 4, 2);
    leader.granted(ACQUIRE, 4, 3);
    expect(leader.faults).toEqual(UNANSWERED);
  });
});
