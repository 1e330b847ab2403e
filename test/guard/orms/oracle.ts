/**
 * Judges a call by what it saw and what the database holds afterwards. A call must do one of three things: work on
 * current values and commit whole, fail and commit nothing, or leave its result unknown by an error of its commit.
 * An ordinary call must also succeed, or a guard could pass by rejecting everything.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Call, Fault, Features, Program, Session, Table } from './program.js';

export type Balances = Readonly<Record<Table, number>>;

/** An interpreter's response. */
export interface Result {
  /** The balance that each `read` and `add` has found. */
  readonly seen?: readonly number[];
  /** The class and the message of the call's error. */
  readonly error?: string;
  /** Whether that error has the base class of the guards' errors. */
  readonly isGuardError?: boolean;
  /** Whether the work had run all its actions. */
  readonly hasFinished?: boolean;
}

/** What a session has done since it was opened or replaced. */
export interface Past {
  hasRead: boolean;
  hasCalled: boolean;
}

/** The faults that a call survives. */
const HARMLESS: readonly Fault[] = ['none', 'a late branch'];

function usesOf({ actions }: Call): Extract<Call['actions'][number], { table: Table }>[] {
  return actions.filter((action) => 'table' in action);
}

function balancesAfter(call: Call, before: Balances): Balances {
  const after = { ...before };
  for (const use of usesOf(call)) if (use.do === 'add') after[use.table]++;
  return after;
}

/** Returns the rule that a call has broken, if any. */
export function breachOf(call: Call, before: Balances, result: Result, after: Balances): string | undefined {
  const isUnchanged = isDeepStrictEqual(after, before);
  const isWhole = isDeepStrictEqual(after, balancesAfter(call, before));
  if (call.lease !== 'current' && !isUnchanged) return `wrote under a ${call.lease} lease`;
  if (result.error !== undefined) {
    const mayBeUnknown = result.hasFinished === true && result.isGuardError !== true;
    return isUnchanged || (mayBeUnknown && isWhole) ? undefined : 'failed, but committed';
  }
  if (call.lease === 'stale') return 'succeeded under a stale lease';
  const current = usesOf(call).map(({ table }) => before[table]);
  if (!isDeepStrictEqual(result.seen, current)) return 'worked on old values';
  return isWhole ? undefined : 'succeeded, but committed something else';
}

export function isOrdinary(call: Call, program: Program, session: Session, past: Past, features: Features): boolean {
  const uses = usesOf(call);
  const onlyReads = uses.every((use) => use.do === 'read' && use.access !== 'locked');
  const hasRightLease = call.lease === 'current' || (call.lease === 'shared' && onlyReads);
  const keepsValues = session.kind === 'kept' ? past.hasRead || past.hasCalled : past.hasRead;
  const holdsValues = features.keepsEntities && session.kind !== 'fresh' && keepsValues;
  const savesOldEntity = session.kind !== 'expiring' && uses.some(({ access }) => access === 'held');
  const mayHaveOldSnapshot = session.kind === 'joined' && program.isolation !== 'read committed';
  // On a busy machine, any statement can exceed the driver's timeout.
  const hasPlainSettings = !session.hasCache && session.timeoutMs === 0;
  const isRisky = holdsValues || savesOldEntity || mayHaveOldSnapshot;
  return HARMLESS.includes(call.fault) && hasRightLease && hasPlainSettings && !isRisky;
}
