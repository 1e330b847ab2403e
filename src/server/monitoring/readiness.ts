/** Decides whether a member should receive calls, and whether a rolling restart may proceed to the next member. */
import { EVIDENCE_MS } from '../../base/verdict.js';
import { sameMember } from '../../core/raft/member.js';
import type { Member } from '../../core/raft/types.js';
import { commitIndex, configurationAt, isMember, leaderOf, membershipOf, roleName } from '../../core/raft/view.js';
import { missesDiskTests } from '../../core/replica/health/disk-test.js';
import { peerView } from '../../core/replica/peers/state.js';
import type { Context } from '../../core/replica/state.js';
import type { Event } from '../../core/replica/types.js';

/** The apply lag that a ready member may have. Under load, some committed entries are always in flight. */
const MAX_READY_LAG = 1_000;
const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 100;

/**
 * Returns the number of committed entries that this node has not applied. `leaderCommit` is the highest commit index
 * that a leader has sent. The node's own commit index would hide the lag, because it never exceeds the end of its log.
 */
export function applyLag({ applied }: Readonly<Context>, leaderCommit: number): number {
  return Math.max(leaderCommit, applied) - applied;
}

/** Returns the reasons why the member is not ready, each prefixed with the name of its check. Empty if it is ready. */
export function notReadyReasons(context: Readonly<Context>, leaderCommit: number): string[] {
  const { raft, appliedTerm, health } = context;
  const lag = applyLag(context, leaderCommit);
  const reasons: string[] = [];
  // A leader without a quorum steps down and its followers forget it, so a known leader implies a quorum.
  if (leaderOf(raft) === undefined)
    reasons.push('quorum: no leader is known; a majority of the members must run and reach each other');
  else if (appliedTerm !== raft.hard.term)
    reasons.push(`applied: no entry of the leader's term ${raft.hard.term} has been applied yet`);
  // A heartbeat's commit index is capped at this member's match index. An append follows every broken connection.
  else if (leaderCommit === 0 && roleName(raft) !== 'leader')
    reasons.push('applied: the leader has not sent its commit index yet');
  else if (!raft.matched && roleName(raft) !== 'leader')
    reasons.push("applied: this member's log has not matched the leader's yet");
  if (lag > MAX_READY_LAG)
    reasons.push(`applied: ${lag} committed entries have not been applied yet, more than ${MAX_READY_LAG}`);
  if (health.watchdog.stalled) reasons.push('disk: a write has taken longer than the election timeout');
  if (!isMember(raft)) reasons.push('member: the cluster does not list this node; see fencepost status');
  return reasons;
}

/** How {@link notVotingReasons} reaches the running node. */
export interface VoterProbe {
  readonly context: Readonly<Context>;
  readonly dispatch: (event: Event) => void;
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<unknown>;
}

/**
 * Returns the reasons why the quorum cannot rely on a ready member. A quiet disk may hang unnoticed, so the member first syncs a
 * write. A slow disk gets as long as a verdict takes, because all disks may be that slow.
 */
export async function notVotingReasons(probe: VoterProbe): Promise<string[]> {
  const { context } = probe;
  const reasons = (await syncsWrite(probe)) ? [] : [`disk: a test write has taken more than ${EVIDENCE_MS} ms`];
  const leader = leaderOf(context.raft);
  if (leader !== undefined && (peerView(context.peers, leader.node)?.path === 'late' || missesDiskTests(context)))
    reasons.push(`path: entries or large messages from the leader ${leader.node} are late; run fencepost health`);
  return [...reasons, ...notListedReasons(context)];
}

async function syncsWrite({ context, dispatch, nowMs, sleep }: VoterProbe): Promise<boolean> {
  const { persistence } = context.raft;
  const nextSeq = persistence.seq + 1;
  dispatch({ type: 'sync' });
  const endsAtMs = nowMs() + EVIDENCE_MS;
  for (let pauseMs = FIRST_POLL_MS; nowMs() < endsAtMs; pauseMs = Math.min(2 * pauseMs, MAX_POLL_MS)) {
    await sleep(pauseMs);
    const durableSeq = persistence.inFlight === undefined ? persistence.seq : persistence.inFlight.seq - 1;
    if (durableSeq >= nextSeq) return true;
  }
  return false;
}

/** Returns the reason why a member does not count towards the quorum yet. Empty if it is a voter. */
export function notListedReasons({ raft, options }: Readonly<Context>): string[] {
  const includesSelf = (voters: readonly Member[]): boolean => voters.some((voter) => sameMember(voter, options.self));
  if (!includesSelf(membershipOf(raft).configuration.voters))
    return [
      'voter: this node does not vote yet; wait for its repair, or repeat the fencepost member command that added it',
    ];
  // Until the change that adds this member is complete, the cluster also needs a majority of the voters from before.
  const { voters, outgoing } = configurationAt(raft, commitIndex(raft)).configuration;
  const isSettled = includesSelf(voters) && (outgoing.length === 0 || includesSelf(outgoing));
  return isSettled ? [] : ['voter: the change that makes this node a voter is not committed yet'];
}
