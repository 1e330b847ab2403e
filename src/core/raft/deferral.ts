/**
 * Batches the appends to the followers that a commit does not need. In each tick, all followers get new entries at once
 * until one of those entries commits. The followers that have not acknowledged it by then get the rest at the next tick.
 *
 * A chosen follower that stalls therefore delays commits until the next tick, and is not chosen again while it is slower.
 * Nothing is deferred if a commit takes longer than a tick. Safety does not depend on when an append is sent.
 */
import { lastIndexOf } from './log.js';
import type { LeaderState, Raft } from './state.js';

/** Ends all deferrals. Called at each tick. */
export function endDeferrals(raft: Raft, leader: LeaderState): void {
  leader.lastIndexAtTick = lastIndexOf(raft.log);
  for (const peer of leader.peers.values()) peer.deferred = false;
}

/** Defers the followers without which the commit index has just risen. */
export function deferSlowFollowers(raft: Raft, leader: LeaderState): void {
  // An older entry may have gone to some followers late, so it does not show which are faster.
  if (raft.commit <= leader.lastIndexAtTick || raft.options.immediateCommit === true) return;
  // A second choice in one tick could defer the majority of the first.
  for (const peer of leader.peers.values()) if (peer.deferred) return;
  for (const peer of leader.peers.values()) {
    // A follower that is still catching up needs its whole window.
    if (peer.match < raft.commit && peer.next > raft.commit) peer.deferred = true;
  }
}
