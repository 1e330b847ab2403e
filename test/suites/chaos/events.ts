/**
 * The events that the clients of a chaos run record, one JSON line each. A client records an event before it acts on
 * it, so the log of a killed or paused process has no gaps. All times are readings of the shared clock in `clock.ts`.
 */
import type { Answer, Call } from '../../../src/base/api.js';
import type { Revision } from '../../../src/base/revision.js';

/** A plain gRPC call is about to be sent. */
export interface CallStarted {
  readonly type: 'began';
  readonly at: number;
  /** Unique in the run. */
  readonly op: string;
  /** The name of the client loop that makes the call. */
  readonly actor: string;
  /** The index of the called node, from 0. */
  readonly node: number;
  readonly call: ClientCall;
}

/** A plain gRPC call returned or failed. */
export interface CallEnded {
  readonly type: 'ended';
  readonly at: number;
  readonly op: string;
  /** Undefined if the call failed. */
  readonly answer: Answer | undefined;
  /** The revision in the response header. */
  readonly revision: Revision;
  /** After `not-done` the call had no effect. After `unknown` it may have taken effect, or may do so later. */
  readonly failed: 'not-done' | 'unknown' | undefined;
  /** The node's reason for a failure, or else the gRPC status. */
  readonly reason: string;
}

/** The client library returned a lease. */
export interface Granted extends LeaseEvent {
  readonly type: 'granted';
  /** The time just before `acquire` was called. */
  readonly from: number;
  readonly ttlMs: number;
  readonly coolDownMs: number;
}

/** `isHeld()` was true at a moment between `from` and `at`. */
export interface Claimed extends LeaseEvent {
  readonly type: 'claimed';
  readonly from: number;
}

/** The holder found that its lease was lost. */
export interface Lost extends LeaseEvent {
  readonly type: 'lost';
  /** `deadline`, or the end reason that the cluster reported. */
  readonly why: string;
}

/** `release()` is about to be called. */
export interface Releasing extends LeaseEvent {
  readonly type: 'releasing';
}

/** A linearizable `verify(…)` of the client library returned. */
export interface Verified extends LeaseEvent {
  readonly type: 'verified';
  readonly from: number;
  readonly current: boolean;
}

/** A write to the fenced resource ended. */
export interface Wrote extends LeaseEvent {
  readonly type: 'wrote';
  readonly from: number;
  readonly status: 'applied' | 'stale' | 'rejected' | 'failed';
}

/** `acquire` of the client library returned no lease. */
export interface AcquireFailed {
  readonly type: 'missed';
  readonly at: number;
  readonly domain: string;
  readonly code: string;
}

/** An observer subscribes to all changes from the revision `from`. 0 means from now on. */
export interface Observing {
  readonly type: 'observing';
  readonly at: number;
  /** Unique in the run. */
  readonly observer: string;
  readonly from: number;
}

/** An observer has received all changes up to the revision `to`. */
export interface Observed {
  readonly type: 'observed';
  readonly at: number;
  readonly observer: string;
  readonly to: number;
  readonly leases: readonly SeenLease[];
}

/** A lease that began or ended at a revision. */
export interface SeenLease {
  readonly revision: number;
  readonly domain: string;
  readonly token: number;
  readonly live: boolean;
}

/** The fields that all events about a lease of the client library share. */
interface LeaseEvent {
  readonly at: number;
  readonly domain: string;
  readonly token: number;
  /** The name of the lease handle, unique in the run. */
  readonly handle: string;
}

/** The calls that clients make. */
export type ClientCall = Extract<
  Call,
  { readonly type: 'acquire' | 'renew' | 'release' | 'withdraw' | 'verify' | 'get' }
>;

/** One line of a client's event log. */
export type ClientEvent =
  | CallStarted
  | CallEnded
  | Granted
  | Claimed
  | Lost
  | Releasing
  | Verified
  | Wrote
  | AcquireFailed
  | Observing
  | Observed;

/** One line of the resource's event log. The lines are in commit order. */
export interface Applied {
  readonly type: 'applied';
  readonly at: number;
  readonly domain: string;
  readonly token: number;
}
