/**
 * The model passes whole, fails for each removal by the claim that the rule protects, and reaches what it is about.
 * FENCEPOST_MODEL=full takes the greater bounds (README.md).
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

const wholes: readonly (readonly [bounds: string, defines: Defines])[] = FULL
  ? [
      ['log 5, terms 3', { LOG: 5, TERMS: 3 }],
      ['log 4, terms 2, TTL of 4', { LOG: 4, TERMS: 2, TTL: 4 }],
      ['log 4, terms 2, formed again', { LOG: 4, TERMS: 2, FORM_AGAIN: true }],
    ]
  : [
      ['log 4, terms 2', { LOG: 4, TERMS: 2 }],
      ['log 3, terms 2, formed again', { LOG: 3, TERMS: 2, FORM_AGAIN: true }],
    ];

/** Each removes one rule of the model. Bounds are the least that show it. */
const removals: readonly (readonly [rule: string, fails: string, defines: Defines])[] = [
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
  // ONLY: the claim of this number in the model. Others fail earlier, and would hide it.
  ['NO_ROUND', 'NoDeadRenewal', { LOG: 4, TERMS: 2, ONLY: 3 }],
  ['EXPIRE_OF_ANY_TERM', 'NoOverlap', { LOG: 5, TERMS: 2, ONLY: 1 }],
  ['VOTE_FOR_ANY_LOG', 'OneLease', { LOG: 4, TERMS: 2, ONLY: 5 }],
  // Needs a checkpoint and a third leader that finds it: two million states until it shows.
  ...(FULL ? [['ONLY_WRITER_VOIDS', 'NoEarlyExpiry', { LOG: 6, TERMS: 3 }] as const] : []),
];

/** Must happen in some order of events: were one impossible, the model could pass for want of the case. */
const events: readonly (readonly [event: string, defines: Defines])[] = [
  ['a renewal is confirmed by a later leader', { REACH: 1, LOG: 4, TERMS: 2 }],
  ['a renewal waits for its Void', { REACH: 2, LOG: 4, TERMS: 2 }],
  ['a lease ends by time, the domain is granted again', { REACH: 3, LOG: 4, TERMS: 2 }],
  ['a leader takes over a checkpoint', { REACH: 4, LOG: 4, TERMS: 2 }],
  ['an Expire is refused by its term', { REACH: 5, LOG: 4, TERMS: 2 }],
  ['an Expire is refused by the version', { REACH: 6, LOG: 4, TERMS: 2 }],
  ['a second incarnation grants', { REACH: 7, LOG: 3, TERMS: 2, FORM_AGAIN: true }],
];

describe('in every order of events', () => {
  it.for(wholes)('the contract is kept: %s', { timeout: TIMEOUT }, async ([bounds, defines], context) => {
    needTools(context);
    expect(await violation(bounds, defines, '-O2')).toBeUndefined();
  });
});

describe('in some order of events', () => {
  it.for(removals)('%s breaks %s', { timeout: TIMEOUT }, async ([rule, fails, defines], context) => {
    needTools(context);
    expect(await violation(rule, { ...defines, [rule]: true })).toBe(fails);
  });

  it.for(events)('%s', { timeout: TIMEOUT }, async ([event, defines], context) => {
    needTools(context);
    expect(await violation(event, defines)).toBe('Reached');
  });
});
