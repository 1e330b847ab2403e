/** Changes of the members as the package shows them. */
import type { ChangeMembersAnswer, MemberChange } from '../base/api.js';
import { memberInfo, type MemberInfo } from './node-status.js';
import { checkedNode } from './options.js';

/** What shall become of the members. `peerAddress`: `host:port`, where the others find it. */
export type MembersChange =
  /** A new member that learns; its node runs there with an empty data directory, without `form`. */
  | { readonly type: 'add'; readonly node: string; readonly peerAddress: string }
  /** One that learns shall vote, once it has caught up. */
  | { readonly type: 'promote'; readonly node: string }
  | { readonly type: 'remove'; readonly node: string }
  /** Its data directory is lost: it goes on with a new, empty one, where it was unless an address is given. */
  | { readonly type: 'replace'; readonly node: string; readonly peerAddress?: string }
  /** It runs elsewhere now, with its data directory. */
  | { readonly type: 'setAddress'; readonly node: string; readonly peerAddress: string };

/** How far a change is. */
export interface MembersProgress {
  /** False: make the same call again to go on. */
  readonly done: boolean;
  /** One line for people: what was done, or what is waited for. */
  readonly progress: string;
  /** Everybody, as the leader sees them. */
  readonly members: readonly MemberInfo[];
}

/** Checks the name; the rest is checked by the node that takes the call. */
export function checkedChange(change: MembersChange): MemberChange {
  const node = checkedNode(change.node);
  return change.type === 'replace' ? { ...change, node, peerAddress: change.peerAddress } : { ...change, node };
}

/** The public form of an answer. */
export function membersProgress({ done, progress, members }: ChangeMembersAnswer): MembersProgress {
  return { done, progress, members: members.map(memberInfo) };
}
