/** Whether a member should be sent calls, and whether a rolling restart may go on to the next one. */
import { isMember, leaderOf, roleName } from '../raft/view.js';
import type { Context } from '../replica/state.js';

/** Committed entries that a ready member may lack: under load some are always on their way. */
const MAX_READY_LAG = 1_000;

/**
 * Entries that are known to be committed and are not applied here. `announced` is the greatest commit index that a
 * leader has sent: the member's own one ends where its log does, however far behind that is.
 */
export function applyLag({ applied }: Readonly<Context>, announced: number): number {
  return Math.max(announced, applied) - applied;
}

/** Why the member is not ready, a line each that begins with the name of the check; none when it is. */
export function unreadiness(context: Readonly<Context>, announced: number): string[] {
  const { raft, appliedTerm, watchdog } = context;
  const lag = applyLag(context, announced);
  const reasons: string[] = [];
  // A leader that hears no majority steps down, and its followers forget it: to know one is to have a quorum.
  if (leaderOf(raft) === undefined)
    reasons.push('quorum: no leader is known; a majority of the members must run and reach each other');
  else if (appliedTerm !== raft.hard.term)
    reasons.push(`applied: no entry of the leader's term ${raft.hard.term} is applied here yet`);
  // A heartbeat names no more than this member has acknowledged. An append follows every broken connection.
  else if (announced === 0 && roleName(raft) !== 'leader')
    reasons.push('applied: the leader has not said yet how much is committed');
  if (lag > MAX_READY_LAG)
    reasons.push(`applied: ${lag} committed entries are not applied here yet, more than ${MAX_READY_LAG}`);
  if (watchdog.stalled) reasons.push('disk: a write has taken longer than the election time-out');
  if (!isMember(raft)) reasons.push('member: the cluster does not list this node; fencepost status says what to do');
  return reasons;
}
