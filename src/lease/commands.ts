/**
 * The payloads of `command` entries. Each is one client operation or one internal command of a leader. Internal
 * commands exist only in the log and are never forwarded. They carry the proposer's term if a decision from an earlier
 * term could do harm.
 */
import type { Metadata } from '../base/api.js';
import type { Domain, RequestId } from '../base/ids.js';
import type { Revision } from '../base/revision.js';
import type { SemaphoreChange } from '../base/semaphores.js';
import type { ChangeableLimits } from './types.js';

/** Identifies a lease. */
export interface LeaseKey {
  readonly domain: Domain;
  readonly token: Revision;
}
/** A lease and its remaining time in milliseconds, rounded up. */
export interface LeaseCheckpoint extends LeaseKey {
  readonly leftMs: number;
}
/**
 * The disconnected waiters that a handoff skips, as the proposer saw the queue. They keep their queue positions. If a
 * command frees several slots of one semaphore, only the first of those slots carries the list.
 */
export interface SkipList {
  readonly detached: readonly RequestId[];
}
/**
 * The leader's wall clock at the proposal, in Unix milliseconds. It is shown as the time of a grant and decides
 * nothing.
 */
export interface Timestamped {
  readonly atUnixMs: number;
}
/** For a lease with a minimum hold: the time since its grant, as the proposer measured it. Absent counts as 0. */
export interface HeldFor {
  readonly heldMs?: number;
}
/** A lease to expire, with the version that the proposer saw. */
export interface LeaseEnd extends LeaseKey, SkipList, HeldFor {
  readonly version: number;
}
/** The elapsed time of a minimum hold or a cool-down in milliseconds, rounded down. `since` is the revision that began it. */
export interface HoldCheckpoint {
  readonly domain: Domain;
  readonly since: Revision;
  readonly heldMs: number;
}
/** A cool-down to end, identified by the revision at which it began. */
export interface CoolDownEnd extends SkipList {
  readonly domain: Domain;
  readonly since: Revision;
}
/**
 * A waiter that has stopped calling or has timed out. The skip list is used if the waiter was granted in the meantime.
 */
export interface WaitEnd extends SkipList {
  readonly requestId: RequestId;
}

/** A command of the lease state machine. */
export type Command =
  | ({
      readonly type: 'acquire';
      readonly domain: Domain;
      readonly requestId: RequestId;
      readonly holder: string;
      readonly ttlMs: number;
      /** 0 means that the request is not queued. */
      readonly waitMs: number;
      readonly metadata: Metadata;
      readonly coolDownMs: number;
      readonly minHoldMs?: number;
      /** 1 for an exclusive domain. */
      readonly slots: number;
      readonly seenRevision: Revision;
      readonly owner: string;
      readonly principal: string;
    } & Timestamped)
  | ({
      readonly type: 'withdraw';
      readonly domain: Domain;
      readonly requestId: RequestId;
      readonly owner: string;
    } & SkipList &
      Timestamped)
  | ({ readonly type: 'release'; readonly owner: string } & HeldFor & LeaseKey & SkipList & Timestamped)
  /** With `coolDown`, it ends a cool-down that began at or before the revision `token`. That needs cluster version 4. */
  | ({
      readonly type: 'forceRelease';
      readonly coolDown?: true;
      readonly note: string;
      readonly by: string;
    } & LeaseKey &
      SkipList &
      Timestamped)
  /** Sets only the limits in `change`, so it does not undo a concurrent change of other limits. */
  | { readonly type: 'limits'; readonly change: Partial<ChangeableLimits>; readonly by: string }
  /** Resizes or deletes a semaphore. Needs cluster version 3. */
  | ({ readonly type: 'changeSemaphore'; readonly by: string } & SemaphoreChange & SkipList & Timestamped)
  /** Ends each lease whose version is unchanged, if the entry's term is `term`. */
  | ({ readonly type: 'expire'; readonly term: number; readonly leases: readonly LeaseEnd[] } & Timestamped)
  /** Removes waiters, and revokes grants made to them since the proposal, if the entry's term is `term`. */
  | ({ readonly type: 'endWait'; readonly term: number; readonly waits: readonly WaitEnd[] } & Timestamped)
  /** Ends each listed cool-down that is still current, if the entry's term is `term`. */
  | ({ readonly type: 'endCoolDown'; readonly term: number; readonly domains: readonly CoolDownEnd[] } & Timestamped)
  | { readonly type: 'checkpoint'; readonly leases: readonly LeaseCheckpoint[] }
  | { readonly type: 'clearCheckpoint'; readonly leases: readonly LeaseKey[] }
  /** Needs cluster version 4. */
  | { readonly type: 'checkpointHolds'; readonly holds: readonly HoldCheckpoint[] }
  /** Ends the grant freeze, if the entry's term is `term`. */
  | { readonly type: 'endHold'; readonly term: number }
  /** Raises the cluster version. Every member has reported that it supports `version`. */
  | { readonly type: 'raiseVersion'; readonly version: number }
  /** Moves the revision forward to `to`, the wall clock of a majority in microseconds. Needs cluster version 2. */
  | { readonly type: 'advance'; readonly to: Revision };

/** The command of one type. */
export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>;
