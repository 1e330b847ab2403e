import { peerView } from '../peers/state.js';
import type { Context } from '../state.js';
import type { Route } from './state.js';

/** The witnesses of a node that has been silent for this long may have closed unnoticed. It is half the least grace. */
const SILENT_NODE_MS = 500;

/** Whether an open lifeline at a responsive node shows that the route's clients can reach the cluster. */
export function hasLiveWitness({ peers, time, options }: Context, { witnesses }: Route): boolean {
  const silentMs = Math.max(SILENT_NODE_MS, 2 * options.heartbeatMs);
  return [...witnesses.keys()].some(
    (node) => node === undefined || time.nowMs - (peerView(peers, node)?.heardAt ?? -Infinity) < silentMs,
  );
}
