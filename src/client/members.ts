/** The public types of membership changes. */
import type { ChangeMembersAnswer, MemberChange } from '../base/api.js';
import { memberInfo, type MemberInfo } from './node-status.js';
import { checkedNode } from './options.js';

/** A change for {@link Client.changeMembers}. `peerAddress` is the node's `host:port` for peer traffic. */
export type MembersChange =
  /** Adds a learner. The node must be running at `peerAddress` with an empty data directory and without `--form`. */
  | { readonly type: 'add'; readonly node: string; readonly peerAddress: string }
  /** Promotes a learner to a voter once it has caught up. */
  | { readonly type: 'promote'; readonly node: string }
  /** Removes a member. */
  | { readonly type: 'remove'; readonly node: string }
  /** Replaces a member's lost data directory with an empty one. `peerAddress` defaults to the current address. */
  | { readonly type: 'replace'; readonly node: string; readonly peerAddress?: string }
  /** Changes the address of a member that has moved with its data directory. */
  | { readonly type: 'setAddress'; readonly node: string; readonly peerAddress: string };

/** The progress of a membership change. */
export interface MembersProgress {
  /** Whether the change is complete. If it is false, repeat the call to continue. */
  readonly done: boolean;
  /** One human-readable line on the last completed step, or on the condition that the change waits for. */
  readonly progress: string;
  /** All members, as the leader sees them. */
  readonly members: readonly MemberInfo[];
}

/** Validates the node id. The node that receives the call validates the other fields. */
export function checkedChange(change: MembersChange): MemberChange {
  const node = checkedNode(change.node);
  return change.type === 'replace' ? { ...change, node, peerAddress: change.peerAddress } : { ...change, node };
}

/** Converts a response to its public type. */
export function membersProgress({ done, progress, members }: ChangeMembersAnswer): MembersProgress {
  return { done, progress, members: members.map(memberInfo) };
}
