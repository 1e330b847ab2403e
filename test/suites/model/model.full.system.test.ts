/**
 * Checks that the complete model holds, that each mutant violates the property that its rule protects, and that the
 * relevant events are reachable. FENCEPOST_MODEL=full selects the larger bounds (test/suites/model/README.md).
 */
import { describe, expect, it, type TestContext } from 'vitest';
import { type Defines, missingTool, search } from './spin.js';

const missing = await missingTool();
const FULL = process.env['FENCEPOST_MODEL'] === 'full';
const TIMEOUT = FULL ? 900_000 : 120_000;

function needTools(context: TestContext): void {
  if (missing !== undefined) context.skip(`no ${missing}: apt-get install spin gcc libc6-dev`);
}

async function violation(title: string, defines: Defines, optimize?: '-O2'): Promise<string | undefined> {
  const { violated, states, depth } = await search(defines, optimize);
  console.log(`${title}: ${states.toLocaleString('en-GB')} states, depth ${depth}, ${violated ?? 'no violation'}`);
  return violated;
}

const completeModels: readonly (readonly [bounds: string, defines: Defines])[] = FULL
  ? [
      ['log 5, terms 3', { LOG: 5, TERMS: 3 }],
      ['log 4, terms 2, TTL of 4', { LOG: 4, TERMS: 2, TTL: 4 }],
      ['log 4, terms 2, formed again', { LOG: 4, TERMS: 2, FORM_AGAIN: true }],
      ['log 5, terms 2, transfers', { LOG: 5, TERMS: 2, TRANSFERS: true }],
      ['log 5, terms 2, rolled back', { LOG: 5, TERMS: 2, ROLL_BACK: true }],
    ]
  : [
      ['log 4, terms 2', { LOG: 4, TERMS: 2 }],
      ['log 3, terms 2, formed again', { LOG: 3, TERMS: 2, FORM_AGAIN: true }],
      ['log 4, terms 2, transfers', { LOG: 4, TERMS: 2, TRANSFERS: true }],
      ['log 4, terms 2, rolled back', { LOG: 4, TERMS: 2, ROLL_BACK: true }],
    ];

/** Each mutant removes one rule from the model. The bounds are the smallest that show the violation. */
const mutants: readonly (readonly [rule: string, fails: string, defines: Defines])[] = [
  ['NO_ROUND', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['ROUND_UNDER_WAY_COUNTS', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['NO_VOID', 'NoEarlyExpiry', { LOG: 5, TERMS: 2 }],
  ['FLAG_AT_APPLY', 'NoEarlyExpiry', { LOG: 5, TERMS: 2 }],
  ['VOID_NOT_AWAITED', 'NoEarlyExpiry', { LOG: 5, TERMS: 2 }],
  ['CHECKPOINT_ROUNDED_DOWN', 'NoEarlyExpiry', { LOG: 5, TERMS: 2 }],
  ['EXPIRE_OF_ANY_TERM', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['EXPIRING_RENEWED', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['CLOCK_KEPT', 'NoEarlyExpiry', { LOG: 5, TERMS: 3 }],
  ['SERVES_BEFORE_NO_OP', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['CLOCK_FROM_ANSWER', 'NoEarlyExpiry', { LOG: 4, TERMS: 2 }],
  ['VOTE_NOT_DURABLE', 'OneLeader', { LOG: 4, TERMS: 2 }],
  ['VOTE_FOR_ANY_LOG', 'Durable', { LOG: 4, TERMS: 2 }],
  ['BASE_NOT_RAISED', 'TokensRise', { LOG: 3, TERMS: 2, FORM_AGAIN: true }],
  ['BASE_OF_ONE_CLOCK', 'TokensRise', { LOG: 3, TERMS: 2, FORM_AGAIN: true }],
  ['NO_HOLD', 'NoOverlap', { LOG: 3, TERMS: 2, FORM_AGAIN: true }],
  ['GRANTS_BEFORE_ADVANCE', 'TokensRise', { LOG: 3, TERMS: 1, ROLL_BACK: true }],
  ['ADVANCE_IGNORES_CLOCK', 'TokensRise', { LOG: 3, TERMS: 1, ROLL_BACK: true }],
  ['ADVANCE_BACKWARD', 'TokensRise', { LOG: 6, TERMS: 1, ROLL_BACK: true }],
  ['DEADLINE_KEPT', 'NoEarlyExpiry', { LOG: 6, TERMS: 2, TRANSFERS: true }],
  // ONLY selects one property of the model by number. Other properties fail earlier and would hide it.
  ['NO_ROUND', 'NoDeadRenewal', { LOG: 4, TERMS: 2, ONLY: 3 }],
  ['EXPIRE_OF_ANY_TERM', 'NoOverlap', { LOG: 5, TERMS: 2, ONLY: 1 }],
  ['VOTE_FOR_ANY_LOG', 'OneLease', { LOG: 4, TERMS: 2, ONLY: 5 }],
  // This needs a checkpoint and a third leader that inherits it, which takes two million states.
  ...(FULL ? [['ONLY_WRITER_VOIDS', 'NoEarlyExpiry', { LOG: 6, TERMS: 3 }] as const] : []),
];

/** Each event must be reachable. Otherwise the model could pass only because the case never occurs. */
const events: readonly (readonly [event: string, defines: Defines])[] = [
  ['a renewal is confirmed by a later leader', { REACH: 1, LOG: 4, TERMS: 2 }],
  ['a renewal waits for its ClearCheckpoint', { REACH: 2, LOG: 4, TERMS: 2 }],
  ['a lease expires and the domain is granted again', { REACH: 3, LOG: 4, TERMS: 2 }],
  ['a leader inherits a checkpoint', { REACH: 4, LOG: 4, TERMS: 2 }],
  ['an Expire is rejected for its term', { REACH: 5, LOG: 4, TERMS: 2 }],
  ['an Expire is rejected for its version', { REACH: 6, LOG: 4, TERMS: 2 }],
  ['a second incarnation grants', { REACH: 7, LOG: 3, TERMS: 2, FORM_AGAIN: true }],
  ['a leader grants after a rollback', { REACH: 8, LOG: 4, TERMS: 2, ROLL_BACK: true }],
  ['a leader counts a checkpoint from its apply', { REACH: 9, LOG: 4, TERMS: 2, TRANSFERS: true }],
];

describe('in every order of events', () => {
  it.for(completeModels)('the guarantees hold: %s', { timeout: TIMEOUT }, async ([bounds, defines], context) => {
    needTools(context);
    expect(await violation(bounds, defines, '-O2')).toBeUndefined();
  });
});

describe('in some order of events', () => {
  it.for(mutants)('%s breaks %s', { timeout: TIMEOUT }, async ([rule, fails, defines], context) => {
    needTools(context);
    expect(await violation(rule, { ...defines, [rule]: true })).toBe(fails);
  });

  it.for(events)('%s', { timeout: TIMEOUT }, async ([event, defines], context) => {
    needTools(context);
    expect(await violation(event, defines)).toBe('Reached');
  });
});
