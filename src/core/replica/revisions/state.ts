/** The leader's state for moving the revision forward. Times are monotonic milliseconds unless a name says otherwise. */
import { type Revision, ZERO_REVISION } from '../../../base/revision.js';
import type { MemberKey } from '../../raft/types.js';

/** The state of one leader term; see `advance.ts`. */
export interface RevisionsLeaderState {
  /** The latest wall clock that each member reported in this term, and when the report arrived. */
  readonly clocks: Map<MemberKey, { readonly unixMs: number; readonly at: number }>;
  /** True until this leader has appended its first Advance. */
  grantsBlocked: boolean;
  /** The time since which an Advance is wanted; undefined if none is. */
  wantedSince: number | undefined;
  /** The highest target of this leader's Advances, applied or not. */
  advancedTo: Revision;
  /** The time of this leader's last Advance. */
  advancedAt: number;
  /** The cluster version that this leader has proposed, or 0. */
  proposedVersion: number;
  /** The time at which the clocks were last compared. */
  checkedAt: number;
}

/** Returns the state of a leader that has just been elected. */
export function createLeaderState(): RevisionsLeaderState {
  return {
    clocks: new Map(),
    grantsBlocked: true,
    wantedSince: undefined,
    advancedTo: ZERO_REVISION,
    advancedAt: -Infinity,
    proposedVersion: 0,
    checkedAt: -Infinity,
  };
}

/** Whether entries that can grant must still wait for the first Advance. */
export function grantsBlocked(revisions: RevisionsLeaderState): boolean {
  return revisions.grantsBlocked;
}
