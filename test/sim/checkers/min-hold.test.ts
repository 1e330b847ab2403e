import { expect, it } from 'vitest';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { apply } from '../../../src/lease/apply.js';
import type { Command } from '../../../src/lease/commands.js';
import { createState } from '../../../src/lease/load.js';
import { Coverage } from '../coverage.js';
import type { Step } from '../observation.js';
import { INCARNATION, acquireOf, attempt, ref } from './exchanges.js';
import { MinHoldChecker } from './min-hold.js';

const BASE = 100 as Revision;
const HOLD_MS = 1_010;
const HELD = { ...acquireOf(1, BASE), minHoldMs: HOLD_MS };
const CALLER = { owner: '', principal: '', detached: [], atUnixMs: 1 };
const FIRST: Command = { ...HELD, ...CALLER };
const NEXT: Command = { ...acquireOf(2, BASE), ...CALLER };
/** Both ends claim that the whole hold has passed, so the state machine frees the domain. */
const RELEASE: Command = { type: 'release', ...ref(101), ...CALLER, heldMs: HOLD_MS };
const EXPIRE: Command = {
  type: 'expire',
  term: 1,
  leases: [{ ...ref(101), version: 0, detached: [], heldMs: HOLD_MS }],
  atUnixMs: 1,
};

/** Applies the commands of each step at its true time on one leader, and returns the violations. */
function violations(...steps: readonly (readonly [at: number, ...Command[]])[]): string[] {
  const found: string[] = [];
  const checker = new MinHoldChecker(({ text }) => found.push(text), new Coverage());
  const history = { base: BASE, start: 0 };
  const lease = createState({ forgotten: ZERO_REVISION, holding: false, limits: STATE_LIMITS }, history, BASE, []);
  const raft = { hard: { term: 1 }, log: { compactionPoint: { index: 0 }, entries: [] } };
  const context = { lease, raft, applied: 0, leadership: { ready: true } };
  const process = { genesis: { incarnation: INCARNATION, history } };
  checker.sent(attempt(HELD, 0));
  for (const [at, ...commands] of steps) {
    for (const command of commands) apply(lease, { revision: (lease.revision + 1) as Revision, term: 1 }, command);
    checker.stepped({ process, at, time: { nowMs: at }, context } as unknown as Step);
  }
  return found;
}

it.each([RELEASE, EXPIRE])('a hold lasts through a $type, less 1% of clock drift', (end) => {
  expect(violations([0, FIRST], [10, end], [1_000, NEXT])).toEqual([]);
  expect(violations([0, FIRST], [10, end], [999, NEXT])).toEqual([
    '999.00: d is granted 999.00 ms after token 101, which has a minimum hold of 1010 ms',
  ]);
});

it('a lease that begins and ends within one step has its hold too', () => {
  expect(violations([0, FIRST, RELEASE, NEXT])).toHaveLength(1);
});

it.each<Command>([
  { type: 'forceRelease', ...ref(101), ...CALLER, by: 'operator', note: 'stuck' },
  { type: 'withdraw', domain: HELD.domain, requestId: HELD.requestId, ...CALLER },
])('a $type waives the hold', (end) => {
  expect(violations([0, FIRST], [10, end], [20, NEXT])).toEqual([]);
});

it('a release closes the domain for no more than the rest of the hold', () => {
  expect(violations([0, FIRST], [400], [410, { ...RELEASE, heldMs: 400 }])).toEqual([]);
  expect(violations([0, FIRST], [400], [410, { ...RELEASE, heldMs: 399 }])).toEqual([
    '410.00: d is closed for 611 ms, although at most 610 ms are due',
  ]);
});
