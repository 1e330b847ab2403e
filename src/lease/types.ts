/**
 * The types of the replicated state machine. `apply` uses only the state and the entry: no clock and no randomness.
 * Every order in the state comes from a field of a record, never from the insertion order of a Map. A restarted member
 * loads its records in key order and would otherwise diverge from its peers.
 */
import type { EndedView, Metadata } from '../base/api.js';
import type { Domain, RequestId } from '../base/ids.js';
import type { Revision } from '../base/revision.js';
import type { SemaphoreOutcome, SemaphoreView } from '../base/semaphores.js';
import type { PrefixQuota } from '../base/shared-limits.js';

/** The grant of one domain, or of one slot of a semaphore, to one holder. It is identified by (domain, token). */
export interface Lease {
  /** The domain; `name#k` for a slot. */
  readonly domain: Domain;
  /** The revision of the entry that granted it: the fencing token. */
  readonly token: Revision;
  /** The id of the Acquire that was granted. The state keeps it while the lease is live. */
  readonly requestId: RequestId;
  readonly holder: string;
  readonly metadata: Metadata;
  readonly ttlMs: number;
  /** The cool-down that follows if this lease expires; 0 for none. */
  readonly coolDownMs: number;
  /** The time after the grant for which the domain stays closed, even if the lease ends. Absent for none. */
  readonly minHoldMs?: number;
  /** The part of the minimum hold that had passed at its last checkpoint. Absent before the first one. */
  readonly heldMs?: number;
  /** The leader's wall clock when it proposed the granting entry. Informational only. */
  readonly grantedAtUnixMs: number;
  /** The certificate subject that may use the request id, or '' if the id is unbound. */
  readonly owner: string;
  /** The principal whose quota the lease counts against. */
  readonly principal: string;
  /** The number of Checkpoints and ClearCheckpoints applied to this lease. Expire compares it. */
  readonly version: number;
  /** The remaining time that a new leader gives the lease. A Checkpoint sets it, and a ClearCheckpoint clears it. */
  readonly checkpointLeftMs: number | undefined;
}

/** A queued Acquire. The queue is ordered by `queuedAt`. */
export interface Waiter {
  /** The domain or semaphore that it waits for. */
  readonly domain: Domain;
  /** The revision of the entry that queued it. It is unique, because an entry queues at most one waiter. */
  readonly queuedAt: Revision;
  readonly requestId: RequestId;
  readonly holder: string;
  readonly metadata: Metadata;
  readonly ttlMs: number;
  readonly coolDownMs: number;
  readonly minHoldMs?: number;
  /** 1 for an exclusive domain, or the slot count that the request named. */
  readonly slots: number;
  /** The total time that it may wait. The leader counts from the queueing entry; a new leader restarts at its no-op. */
  readonly waitMs: number;
  /** The leader's wall clock at the proposal. Informational only. */
  readonly queuedAtUnixMs: number;
  readonly owner: string;
  readonly principal: string;
}

/** The period after an expiry, or within a minimum hold, in which a domain or slot is not granted. An EndCoolDown ends it. */
export interface CoolDown {
  readonly domain: Domain;
  /** The revision that ended the lease. EndCoolDown compares it. */
  readonly since: Revision;
  readonly ms: number;
  /** The part of `ms` that had passed at the last checkpoint. Absent before the first one. */
  readonly heldMs?: number;
  /** The principal of the ended lease. Absent if the cool-down began before cluster version 4; no quota counts it then. */
  readonly principal?: string;
}

/** A name with several slots. Its first grant or waiter creates it, and only an operator resizes or deletes it. */
export interface Semaphore {
  readonly name: Domain;
  /** 2–1 000. */
  readonly slots: number;
  /** The lowest slot count that it ever had, if that is below `slots`. An acquire may still name that count. */
  readonly minSlots?: number;
  /** The principal that created it. It counts against that principal's share of semaphores. */
  readonly principal: string;
}

/** The terms of an Acquire, apart from the domain. A retry with the same id must have the same terms. */
export interface AcquireTerms {
  readonly ttlMs: number;
  readonly holder: string;
  readonly coolDownMs: number;
  readonly slots: number;
}

/** A request whose lease has ended, or that ended without a grant. */
export interface FinishedRequest {
  readonly requestId: RequestId;
  /** The granted domain or slot, or the requested name if there was no grant. */
  readonly domain: Domain;
  /** The revision of the entry that ended it. Requests are evicted in this order. */
  readonly finishedAt: Revision;
  /** The granted token, or undefined if there was no grant. */
  readonly token: Revision | undefined;
  readonly reason: 'expired' | 'released' | 'withdrawn' | 'force_released' | 'earlier_history' | 'left_queue';
  /** The operator of a force-release. This field and `note` are '' for other reasons. */
  readonly by: string;
  readonly note: string;
  readonly owner: string;
  /** Undefined for a withdrawal of an unknown id. */
  readonly asked: AcquireTerms | undefined;
}

/** The replicated limits that `apply` uses. Genesis sets them; an operator may change the {@link ChangeableLimits}. */
export interface StateLimits {
  /** The minimum number of finished requests that are kept. */
  readonly finishedRequests: number;
  /** The maximum number of waiters for one domain or semaphore. */
  readonly queue: number;
  /**
   * The maximum number of leases and waiters of one principal together. Waiters count because a grant to a waiter is
   * never rejected, so queueing would otherwise bypass the limit.
   */
  readonly leasesPerPrincipal: number;
  /** The maximum number of waiters of one principal. */
  readonly waitersPerPrincipal: number;
  /**
   * The maximum number of semaphores. A principal may create another one only while it has
   * fewer than remain available, so the first principal can take at most half.
   */
  readonly semaphores: number;
  /** Quotas for all domains that start with a prefix, across all principals. */
  readonly prefixes: readonly PrefixQuota[];
}

/** The limits that the `limits` command can change. Genesis fixes the others. */
export type ChangeableLimits = Pick<StateLimits, 'queue' | 'leasesPerPrincipal' | 'waitersPerPrincipal' | 'prefixes'>;

/** The result of an entry, for the client whose request it carries. */
export type Result =
  /** A new grant, or a known id whose lease is live. */
  | { readonly type: 'granted'; readonly lease: Lease }
  /** The request waits. `current` is a lease that blocks it. */
  | { readonly type: 'queued'; readonly waiter: Waiter; readonly current: Lease | undefined }
  | { readonly type: 'notGranted'; readonly reason: RejectReason; readonly current: Lease | undefined }
  /** A quota is exhausted. `of` names the principal, prefix or cluster that it belongs to. */
  | { readonly type: 'overQuota'; readonly of: string; readonly what: QuotaKind; readonly limit: number }
  /** The id is known and has finished. */
  | { readonly type: 'ended'; readonly ended: EndedView }
  | { readonly type: 'tooOld'; readonly forgotten: Revision }
  /** The id was used with other contents or by another owner; `difference` names the field. */
  | { readonly type: 'reused'; readonly difference: string }
  | { readonly type: 'released'; readonly released: boolean; readonly ended: EndedView | undefined }
  | { readonly type: 'withdrawn' }
  | { readonly type: 'forceReleased'; readonly released: boolean; readonly currentToken: Revision }
  /** The limits before and after the entry. */
  | { readonly type: 'limitsChanged'; readonly before: StateLimits; readonly after: StateLimits }
  /** `before` is undefined if the name is not a semaphore. */
  | {
      readonly type: 'semaphoreChanged';
      readonly outcome: SemaphoreOutcome;
      readonly before: SemaphoreView | undefined;
    }
  /** The result of an internal command, a no-op or a configuration entry. No client waits for it. */
  | { readonly type: 'done' };

/** The reason why an entry did not grant an Acquire. */
export type RejectReason = 'held' | 'recovering' | 'queue_full' | 'cool_down' | 'slots_differ';
/** The resource that a quota counts, as error messages name it. */
export type QuotaKind = 'leases' | 'leases and waiters' | 'waiters' | 'semaphores';

/** The result and all effects of one entry. */
export interface Applied {
  readonly result: Result;
  /** The leases that this entry granted. Their domains differ, and their token is the entry's revision. */
  readonly granted: readonly Lease[];
  /** The leases that this entry ended, with the reasons. */
  readonly ended: readonly { readonly lease: Lease; readonly reason: FinishedRequest['reason'] }[];
  /** The request that this entry put into a queue. */
  readonly queued: Waiter | undefined;
  /** Waiters that left their queue, granted or not. */
  readonly left: readonly Waiter[];
  /** The cool-downs that this entry started. */
  readonly closed: readonly CoolDown[];
  /** The cool-downs that this entry ended. */
  readonly opened: readonly CoolDown[];
}

/** Collects the effects of an entry while it is applied: the mutable form of {@link Applied}. */
export type ApplyEffects = { -readonly [Field in keyof Applied]: Applied[Field] };

/** A record of the state table. The records and the summary together describe the whole state. */
export type StateRecord =
  /** A held domain or slot. A free domain has no record. */
  | { readonly type: 'domain'; readonly domain: Domain; readonly lease: Lease }
  | { readonly type: 'waiter'; readonly queuedAt: Revision; readonly waiter: Waiter }
  | { readonly type: 'coolDown'; readonly domain: Domain; readonly coolDown: CoolDown }
  | { readonly type: 'semaphore'; readonly domain: Domain; readonly semaphore: Semaphore }
  /** The requests that finished between two snapshots, in order. The key is the last request's revision. */
  | { readonly type: 'finished'; readonly lastRevision: Revision; readonly requests: readonly FinishedRequest[] };

/** The key of a record. */
export type RecordKey =
  | { readonly type: 'domain'; readonly domain: Domain }
  | { readonly type: 'coolDown'; readonly domain: Domain }
  | { readonly type: 'semaphore'; readonly domain: Domain }
  | { readonly type: 'waiter'; readonly queuedAt: Revision }
  | { readonly type: 'finished'; readonly lastRevision: Revision };

/** The part of the state that is stored in a snapshot's meta record. */
export interface StateSummary {
  /** The highest finish revision that was evicted. An unknown id with a lower `seenRevision` is rejected. */
  readonly forgotten: Revision;
  /** True during the grant freeze, which lasts from a bootstrap with `holdMs` until an EndHold. */
  readonly holding: boolean;
  readonly limits: StateLimits;
  /** The cluster version. This field and the next are absent at version 1, so that the first release can read it. */
  readonly clusterVersion?: number;
  /** The number of revisions that the Advances of this incarnation have skipped. */
  readonly skipped?: number;
}

/** The changes since the last snapshot. */
export interface StateChanges {
  readonly summary: StateSummary;
  readonly put: readonly StateRecord[];
  readonly remove: readonly RecordKey[];
}
