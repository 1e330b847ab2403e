/** Finds out whether this member has been replaced. Nobody dials such a member, and its streams may be rejected. */
import { replacementOf } from '../raft/replacement.js';
import { leaderOf } from '../raft/view.js';
import { otherNodes } from '../replica/membership/current.js';
import type { Context } from '../replica/state.js';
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
        ({ committed }) => {
          const replacement = committed && replacementOf(context.raft, committed);
          if (stopped || replacement === undefined) return;
          stop();
          retire({ reason: replacedBy(replacement, peer.node) });
        },
        // The transport already logs a peer that is down or belongs to another incarnation.
        () => undefined,
      );
  }, MEMBER_STATUS_MS);
  return stop;
}
