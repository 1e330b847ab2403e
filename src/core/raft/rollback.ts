/**
 * Raft assumes that no disk forgets. A member that was started from a copy of its directory breaks that assumption, and
 * a follower can sometimes prove it. The follower must then leave the cluster for good.
 */
import { AssertionFailed } from '../../base/assert.js';
import { lastIndexOf, termAt } from './log.js';
import type { Raft } from './state.js';
import type { Heartbeat, Member, Position } from './types.js';

/** Proof that entries were lost. No effect of the step that throws it may be performed. */
export class RolledBack extends AssertionFailed {
  /** Whose log lacks the entries. */
  readonly loser: 'self' | 'leader';

  constructor(loser: RolledBack['loser'], message: string) {
    super(message);
    this.loser = loser;
  }
}

/**
 * The leader caps a heartbeat's commit index at what this member has acknowledged. A member that lacks those entries may
 * also have forgotten a vote, and this leader would never send them again.
 */
export function checkAcknowledged({ log }: Raft, { from, commit }: Heartbeat): void {
  const last = lastIndexOf(log);
  if (commit <= last) return;
  throw new RolledBack(
    'self',
    `this member acknowledged entry ${commit} to leader ${from.node}, but its log ends at ${last}: it was started from a copy of its directory, or its disk lost synced writes`,
  );
}

/** Checks a position in the leader's log against the entries that this member knows to be committed. */
export function checkCommitted({ log, commit }: Raft, leader: Member, { index, term }: Position): void {
  if (index > commit) return;
  const own = termAt(log, index);
  // Terms never fall along a log, which bounds the term of a compacted entry.
  if (own === undefined ? term <= log.compactionPoint.term : term === own) return;
  throw new RolledBack(
    'leader',
    `leader ${leader.node} has a different entry at ${index}, at or below the commit index ${commit}: after a rollback of another member to a copy of its directory, the cluster has lost committed entries`,
  );
}
