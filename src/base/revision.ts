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
export interface Numbering {
  /** The wall clock at bootstrap, in microseconds since 1970, or more; see `core/bootstrap/base.ts`. */
  readonly base: Revision;
  /** The Raft index of the incarnation's initial snapshot. The first entry has index `start + 1`. */
  readonly start: number;
}

/**
 * Returns `base + (index − start) + skipped`. `skipped` is the number of revisions that leaders have skipped up to
 * `index`, to keep up with the wall clock. No other function converts an index to a revision.
 */
export function revisionAt(numbering: Numbering, index: number, skipped = 0): Revision {
  const revision = numbering.base + (index - numbering.start) + skipped;
  if (index < numbering.start) throw violation`index ${index} is before the incarnation's start ${numbering.start}`;
  if (!Number.isSafeInteger(revision)) throw violation`revision ${revision} of index ${index} is not a safe integer`;
  return revision as Revision;
}
