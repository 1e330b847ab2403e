/** The public types of a node's status. Revisions are `bigint`. */
import type { GetStatusAnswer, MemberView, RoleView } from '../base/api.js';
import { serializable } from '../base/json.js';
import type { FencepostError } from './errors.js';

/** One endpoint's result in {@link Client.status}: the node's status, or the error if the request failed. */
export type NodeStatus =
  | {
      readonly type: 'answered';
      readonly endpoint: string;
      readonly cluster: string;
      /** 32 hex digits. Empty until the node has bootstrapped or joined a cluster. */
      readonly incarnation: string;
      readonly version: string;
      readonly status: NodeInfo;
    }
  | { readonly type: 'failed'; readonly endpoint: string; readonly error: FencepostError };

/** One node's view of itself and of the cluster. Revisions are 0 until it has bootstrapped or joined a cluster. */
export interface NodeInfo {
  /** The node's id. */
  readonly node: string;
  /** The leader's id, or undefined if this node knows no leader. */
  readonly leader: string | undefined;
  /** The node's Raft role. */
  readonly role: RoleView;
  /** The Raft term. */
  readonly term: number;
  /** The revision at which this incarnation starts. All its tokens are higher. */
  readonly base: bigint;
  /** The revision of the node's last log entry, which may not be on disk yet. */
  readonly lastRevision: bigint;
  /** The revision up to which the node's log is on disk. */
  readonly durableRevision: bigint;
  /** The highest revision that the node knows to be committed. */
  readonly committedRevision: bigint;
  /** The highest revision that the node has applied to its state. */
  readonly appliedRevision: bigint;
  /** The members, as this node sees them. */
  readonly members: readonly MemberInfo[];
  /** The node's current problems, one line each, with the next step. Empty if the node is healthy. */
  readonly alarms: readonly string[];
}

/** A cluster member, as the responding node sees it. */
export interface MemberInfo {
  /** The member's node id. */
  readonly node: string;
  /** The id of the member's data directory, or undefined if it is not known yet. */
  readonly directory: string | undefined;
  /** The `host:port` at which the other members reach this one. */
  readonly peerAddress: string;
  /** True for a voter, false for a learner. */
  readonly voter: boolean;
  /** Whether the leader hears from this member. It is meaningful only in the leader's response. */
  readonly reachable: boolean;
  /** The number of log entries that the member lacks. It is meaningful only in the leader's response. */
  readonly lag: number;
}

/** Converts a status response to its public type. */
export function nodeInfo(response: GetStatusAnswer): NodeInfo {
  const { node, leader, role, term, members, alarms } = response;
  return serializable({
    node,
    leader,
    role,
    term,
    base: BigInt(response.base),
    lastRevision: BigInt(response.lastRevision),
    durableRevision: BigInt(response.durableRevision),
    committedRevision: BigInt(response.committedRevision),
    appliedRevision: BigInt(response.appliedRevision),
    members: members.map(memberInfo),
    // All decoded messages share one empty list, which a program must not be able to change.
    alarms: [...alarms],
  });
}

/** Converts a member to its public type. */
export function memberInfo({ node, directory, peerAddress, voter, reachable, lag }: MemberView): MemberInfo {
  return { node, directory, peerAddress, voter, reachable, lag };
}
