/**
 * The types of the replicated state machine. `apply` uses only the state and the entry: no clock and no randomness.
 * Every order in the state comes from a field of a record, never from the insertion order of a Map. A restarted member
 * loads its records in key order and would otherwise diverge from its peers.
 *
 * `record.proto` defines and documents the fields of the records. The types here add the field that a record's key holds.
 */
import type { EndedView } from '../../base/api.js';
import type * as stored from '../../base/generated/internal.js';
import type { Domain } from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import type { ScheduleOutcome } from '../../base/schedules.js';
import type { SemaphoreOutcome, SemaphoreView } from '../../base/semaphores.js';

/** The grant of one domain, or of one slot of a semaphore, to one holder. It is identified by (domain, token). */
export interface Lease extends stored.DomainRecord {
  /** The domain; `name#k` for a slot or a share. */
  readonly domain: Domain;
}

/** A queued Acquire. The queue is ordered by `queuedAt`. */
export interface Waiter extends stored.WaiterRecord {
  /** The revision of the entry that queued it. It is unique, because an entry queues at most one waiter. */
  readonly queuedAt: Revision;
}

/** The period after an expiry, or within a minimum hold, in which a domain or slot is not granted. An EndCoolDown ends it. */
export interface CoolDown extends stored.CoolDownRecord {
  readonly domain: Domain;
}

/** A name with several slots. Its first grant or waiter creates it, and only an operator resizes it. */
export interface Semaphore extends stored.SemaphoreRecord {
  readonly name: Domain;
}

/** A domain that is granted only while a run is due. Its first waiter creates it, and only an operator deletes it. */
export interface Schedule extends stored.ScheduleRecord {
  readonly domain: Domain;
}

/** The terms of an Acquire, apart from the domain. A retry with the same id must have the same terms. */
export type AcquireTerms = stored.Asked;

/** A request whose lease has ended, or that ended without a grant. */
export type FinishedRequest = stored.FinishedRequest;

/** The replicated limits that `apply` uses. Genesis sets them; an operator may change the {@link ChangeableLimits}. */
export type StateLimits = stored.StateLimits;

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
  /** The domain has a schedule, and the Acquire names none. */
  | { readonly type: 'scheduled' }
  | { readonly type: 'scheduleChanged'; readonly outcome: ScheduleOutcome; readonly dueAtUnixMs: number }
  /** The result of an internal command, a no-op or a configuration entry. No client waits for it. */
  | { readonly type: 'done' };

/** The reason why an entry did not grant an Acquire. */
export type RejectReason = 'held' | 'recovering' | 'queue_full' | 'cool_down' | 'slots_differ';
/** The resource that a quota counts, as error messages name it. */
export type QuotaKind = 'leases' | 'leases and waiters' | 'waiters' | 'cool-downs' | 'semaphores' | 'schedules';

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
  | { readonly type: 'schedule'; readonly domain: Domain; readonly schedule: Schedule }
  /** The requests that finished between two snapshots, in order. The key is the last request's revision. */
  | { readonly type: 'finished'; readonly lastRevision: Revision; readonly requests: readonly FinishedRequest[] };

/** The key of a record. */
export type RecordKey =
  | { readonly type: 'domain'; readonly domain: Domain }
  | { readonly type: 'coolDown'; readonly domain: Domain }
  | { readonly type: 'semaphore'; readonly domain: Domain }
  | { readonly type: 'schedule'; readonly domain: Domain }
  | { readonly type: 'waiter'; readonly queuedAt: Revision }
  | { readonly type: 'finished'; readonly lastRevision: Revision };

/** The part of the state that is stored in a snapshot's meta record. */
export interface StateSummary {
  /** The highest finish revision that was evicted. An unknown id with a lower `seenRevision` is rejected. */
  readonly forgotten: Revision;
  /** True during the grant freeze, which lasts from a bootstrap with `freezeMs` until an EndFreeze. */
  readonly grantsFrozen: boolean;
  readonly limits: StateLimits;
  /** The cluster version. This field and the next are absent at version 1, so that the first release can read it. */
  readonly clusterVersion?: number;
  /** The number of revisions that the Advances of this incarnation have skipped. */
  readonly skipped?: number;
  readonly access?: stored.AccessState | undefined;
}

/** The changes since the last snapshot. */
export interface StateChanges {
  readonly summary: StateSummary;
  readonly put: readonly StateRecord[];
  readonly remove: readonly RecordKey[];
}
