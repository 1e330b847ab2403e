/** The facts that handshakes and streams reveal about the other members' processes. */
import type { BootId, DirectoryId, NodeId } from '../../../base/ids.js';
import type { Ailment } from '../../../base/verdict.js';
import type { PathState } from '../../raft/types.js';

/** The last known facts about another member's process. */
export interface PeerView {
  boot: BootId | undefined;
  /** When that process first connected. */
  bootSeenAt?: number;
  directory: DirectoryId | undefined;
  memoryQuotaBytes: number | undefined;
  maxClusterVersion: number | undefined;
  /** Whether it has the setting `autoRepair`. */
  repairs?: boolean;
  /** Set when its incoming stream ends, and cleared by its next message. */
  silentSince: number | undefined;
  /** The arrival of its last Raft message. */
  heardAt?: number;
  /** The problem in its last heartbeat reply. */
  ailment?: Ailment | undefined;
  path?: PathState;
  /** When the path became late, if it has not been steady since. */
  pathShakySince?: number | undefined;
  probesLeft: number;
  nextProbeAt: number;
}

/** The state of every member. */
export interface PeersState {
  readonly views: Map<NodeId, PeerView>;
}

export function createState(): PeersState {
  return { views: new Map() };
}

/** Returns the facts about `node`, if there are any. */
export function peerView({ views }: PeersState, node: NodeId): Readonly<PeerView> | undefined {
  return views.get(node);
}
