/** The membership changes and leadership transfers in progress. */
import type { ChangeMembersCall } from '../../../base/api.js';
import type { Raft } from '../../raft/raft.js';
import type { Configuration } from '../../raft/types.js';
import { membershipOf } from '../../raft/view.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Identity } from '../types.js';

/** An open membership call. */
export interface MemberWork {
  readonly request: LeaderRequest;
  readonly call: ChangeMembersCall;
  /** When the change was asked for. The evidence about the voters must be newer. */
  readonly askedAt: number;
  /** The peer address that the leader asked for its identity. `found` is the result. */
  asked: string | undefined;
  found: Identity | undefined;
  /** A transfer holds back all proposals, so a call begins at most one. */
  hasBegunTransfer: boolean;
}

/** A leadership transfer request. It outlives the leadership in which it started. */
export interface TransferWaiter {
  readonly request: LeaderRequest;
  readonly term: number;
  readonly until: number;
}

/** The state of every member. */
export interface MembershipState {
  transfers: TransferWaiter[];
  /** The configuration that the last `peers` and `configured` effects described. */
  reportedMembers: Configuration | undefined;
}

export function createState(): MembershipState {
  return { transfers: [], reportedMembers: undefined };
}

/** Who wants a change, and which. A repair also has a cause. */
export interface ChangeAudit {
  readonly by: string;
  readonly change: string;
  readonly cause?: string;
}

/** The state of one leader term. */
export interface MembershipLeaderState {
  /** The open membership calls; see `change.ts`. */
  work: MemberWork[];
  /** The audit fields of the membership change in progress. */
  change: ChangeAudit | undefined;
  /** The latest call that ended before its change did. */
  unfinished?: { readonly change: string; readonly askedAt: number; readonly repliedAt: number } | undefined;
}

export function createLeaderState(raft: Raft): MembershipLeaderState {
  // The requester of an inherited change is unknown. If the previous leader already logged it, it is logged twice.
  const change = membershipOf(raft).settled ? undefined : { by: 'unknown', change: 'begun under an earlier leader' };
  return { work: [], change };
}
