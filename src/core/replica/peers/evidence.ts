/** Records what the transport and the heartbeat replies show about the health of another member. */
import type { NodeId } from '../../../base/ids.js';
import { AILMENTS } from '../../../base/verdict.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect, HeartbeatReply } from '../../raft/types.js';
import { type Context, log } from '../state.js';
import type { Event } from '../types.js';
import { viewOf } from './failure-detector.js';

/** Records a new state of the path to a member, and tells the Raft core. */
export function handlePath(context: Context, event: Extract<Event, { type: 'path' }>): RaftEffect[] {
  const { node, state } = event;
  const peer = viewOf(context, node);
  const isShaky = state === 'late' || state === 'recovering';
  if (isShaky && peer.pathShakySince === undefined)
    log(context, 'info', 'a peer has not returned a large message in time: it is down, or its path is slow', {
      peer: node,
    });
  peer.path = state;
  peer.pathShakySince = isShaky ? (peer.pathShakySince ?? context.time.nowMs) : undefined;
  return step(context.raft, event);
}

/** Records the problem that a member reports about itself. One that only a newer release knows is ignored. */
export function noteAilment({ peers }: Context, { from, ailment }: HeartbeatReply): void {
  const peer = peers.views.get(from.node);
  if (peer !== undefined) peer.ailment = AILMENTS.find((known) => known === ailment);
}

/** Records that `node` has asked for a repair. Its last handshake may predate the setting. */
export function noteRepairs(context: Context, node: NodeId): void {
  viewOf(context, node).repairs = true;
}
