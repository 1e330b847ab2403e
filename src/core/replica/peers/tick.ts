/** Probes the leader again while its stream is down and probes remain. */
import { leaderOf } from '../../raft/view.js';
import { type Context, EVERY_TICK } from '../state.js';
import { probe } from './failure-detector.js';

export function tick(context: Context): void {
  const leader = leaderOf(context.raft)?.node;
  const peer = leader === undefined ? undefined : context.peers.views.get(leader);
  if (leader === undefined || peer?.silentSince === undefined) return;
  if (peer.probesLeft > 0 && context.time.nowMs >= peer.nextProbeAt) probe(context, leader, peer);
}

/** A node stays awake while it has no connected leader. */
export function dueAt({ raft, peers }: Context): number {
  const leader = leaderOf(raft);
  return leader === undefined || peers.views.get(leader.node)?.silentSince !== undefined ? EVERY_TICK : Infinity;
}
