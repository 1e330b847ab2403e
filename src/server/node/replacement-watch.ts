/** Finds out whether this member has been replaced. Nobody dials such a member, and its streams may be rejected. */
import type { NodeId } from '../../base/ids.js';
import { type CommittedMembers, replacementOf } from '../../core/raft/replacement.js';
import type { MemberAddress } from '../../core/raft/types.js';
import { leaderOf } from '../../core/raft/view.js';
import { listedMembers, otherNodes } from '../../core/replica/membership/current.js';
import type { Context } from '../../core/replica/state.js';
import { replacedBy, type Retirement } from '../storage/retired.js';
import { MEMBER_STATUS_MS, type PeerMonitor } from '../transport/monitor.js';

/** Asks the other members while this node knows no leader. Calls `retire` at most once. Returns a function that stops. */
export function watchReplacement(
  context: Readonly<Context>,
  peers: PeerMonitor,
  retire: (retirement: Retirement) => void,
): () => void {
  let stopped = false;
  const stop = (): void => {
    stopped = true;
    clearInterval(timer);
  };
  const timer = setInterval(() => {
    if (leaderOf(context.raft) !== undefined) return;
    for (const peer of otherNodes(context))
      peers.status(peer).then(
        ({ committed, status }) => {
          const retirement = committed && retirementIfReplaced(context, peer.node, committed, status.members);
          if (stopped || retirement === undefined) return;
          stop();
          retire(retirement);
        },
        // The transport already logs a peer that is down or belongs to another incarnation.
        () => undefined,
      );
  }, MEMBER_STATUS_MS);
  return stop;
}

/**
 * Returns the retirement of this member if the report of another node shows that it was replaced. A replacement at this
 * member's own address has probably run on this host, before its volume was mounted, so the node asks for a repair. If it runs
 * on another host, no leader ever reaches this one.
 */
export function retirementIfReplaced(
  context: Readonly<Context>,
  reporter: NodeId,
  committed: CommittedMembers,
  reported: readonly MemberAddress[],
): Retirement | undefined {
  const replacement = replacementOf(context.raft, committed);
  if (replacement === undefined) return undefined;
  const reason = replacedBy(replacement, reporter);
  const addressIn = (members: readonly MemberAddress[]): string | undefined =>
    members.find(({ node }) => node === replacement.node)?.peerAddress;
  if (addressIn(reported) !== addressIn(listedMembers(context))) return { reason };
  const detail = `the data directory ${replacement.directory} has replaced this one at the same address`;
  return { reason, need: { cause: 'rolled_back', detail } };
}
