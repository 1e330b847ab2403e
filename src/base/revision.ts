import { violation } from './assert.js';
import type { Brand } from './ids.js';

/**
 * A position in a cluster's log that keeps rising across incarnations: a positive safe integer of 16 digits. A lease's
 * fencing token is the revision of the entry that granted it. `ZERO_REVISION` means "none".
 */
export type Revision = Brand<number, 'Revision'>;

/** Lower than every revision. */
export const ZERO_REVISION = 0 as Revision;

/** Maps the Raft indexes of one incarnation to revisions. */
export interface History {
  /** `max(clock, floor)` at bootstrap, in microseconds since 1970. */
  readonly base: Revision;
  /** The Raft index of the incarnation's initial snapshot. The first entry has index `start + 1`. */
  readonly start: number;
}

/** Returns `base + (index − start)`. No other function converts an index to a revision. */
export function revisionAt(history: History, index: number): Revision {
  const revision = history.base + (index - history.start);
  if (index < history.start) throw violation`index ${index} is before the incarnation's start ${history.start}`;
  if (!Number.isSafeInteger(revision)) throw violation`revision ${revision} of index ${index} is not a safe integer`;
  return revision as Revision;
}
