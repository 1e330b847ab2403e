/** The public types of leases and domains, and conversions from the wire types. Tokens are `bigint`. */
import type { DomainView, EndedView, EndReason, GetAnswer, LeaseState, LeaseView, WaiterView } from '../base/api.js';
import { serializable } from '../base/json.js';
import type { ChangeView } from '../base/watch.js';

/** The cluster's record of a lease. */
export interface LeaseInfo {
  /** The leased domain. For a slot of a semaphore it is `<name>#<k>`. */
  readonly domain: string;
  /**
   * The fencing token. It never changes. It is higher than the token of every earlier lease on this domain, except that
   * shared leases that overlap have the same token.
   */
  readonly token: bigint;
  /** The name that the holder chose for itself. It is not verified. */
  readonly holder: string;
  /** The labels that the holder attached for operators. They are not verified. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The effective TTL, in milliseconds. */
  readonly ttlMs: number;
  /** The leader's wall clock time at the grant. It is for display only. */
  readonly grantedAt: Date;
  /** True for a shared lease, and otherwise absent. Lists and watches also show each reader's share, as `<name>#<k>`. */
  readonly shared?: boolean;
  /** In a read or a denial, why a lease with a crash grace has not ended. The text is for people, and may change. */
  readonly lifelineNote?: string;
}

/** How a lease ended. */
export interface EndInfo {
  /** The cause, or `unspecified` if the cluster no longer remembers it. */
  readonly reason: EndReason;
  /** For `force_released`, the principal that ended the lease. `lifeline` after a crash grace. Otherwise empty. */
  readonly by: string;
  /** For `force_released`, the operator's note. For another principal's lease or a lifeline, an explanation. Else empty. */
  readonly note: string;
  /** The token of the domain's current lease, or 0 if there is none. A higher token than yours has superseded it. */
  readonly currentToken: bigint;
}

/** Whether a token is current, with the lease's TTL in milliseconds if it is, and how the lease ended if it is not. */
export type TokenState =
  | { readonly current: true; readonly ttlMs: number }
  | { readonly current: false; readonly ended: EndInfo };

/** The state of a domain, a semaphore or one of its slots. */
export interface DomainSummary {
  /** The name of the domain, semaphore or slot. */
  readonly domain: string;
  /** The current lease, or undefined if there is none. */
  readonly lease: LeaseInfo | undefined;
  /** The milliseconds until the lease expires without a renewal. Only the leader measures it; other nodes report 0. */
  readonly leftMs: number;
  /** The number of waiters. */
  readonly queueLength: number;
  /** The remaining cool-down in milliseconds, as the leader measures it, or 0 if there is none. */
  readonly coolDownLeftMs: number;
}

/** The state of a domain, including its waiters. */
export interface DomainInfo extends DomainSummary {
  /** The first 100 waiters, in queue order. */
  readonly waiters: readonly WaiterInfo[];
}

/** An acquire that waits in a domain's queue. */
export interface WaiterInfo {
  /** The name that the client chose for itself. It is not verified. */
  readonly holder: string;
  /** The labels that the client attached for operators. They are not verified. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The leader's wall clock time when the waiter joined the queue. */
  readonly queuedAt: Date;
}

/** One change that {@link Client.observe} reports. `revision` is the revision of the log entry that made it. */
export type DomainChange =
  /** A lease was granted. */
  | { readonly type: 'granted'; readonly revision: bigint; readonly lease: LeaseInfo }
  /** A lease ended. `ended.currentToken` is the next holder's token if the same revision granted one, and else 0. */
  | {
      readonly type: 'ended';
      readonly revision: bigint;
      readonly domain: string;
      readonly token: bigint;
      readonly ended: EndInfo;
    }
  /** The queue length of a domain or semaphore changed. */
  | {
      readonly type: 'queueChanged';
      readonly revision: bigint;
      readonly domain: string;
      readonly queueLength: number;
    };

/** Converts a change to its public type. */
export function domainChange(change: ChangeView): DomainChange {
  const revision = BigInt(change.revision);
  switch (change.type) {
    case 'granted':
      return serializable({ type: 'granted', revision, lease: leaseInfo(change.lease) });
    case 'ended': {
      const { domain, token } = change.ended.lease;
      return serializable({ type: 'ended', revision, domain, token: BigInt(token), ended: endInfo(change.ended) });
    }
    case 'queueChanged': {
      const { type, domain, queueLength } = change;
      return serializable({ type, revision, domain, queueLength });
    }
  }
}

/** Converts a lease to its public type. */
export function leaseInfo(view: LeaseView): LeaseInfo {
  return serializable({
    domain: view.domain,
    token: BigInt(view.token),
    holder: view.holder,
    metadata: Object.fromEntries(view.metadata),
    ttlMs: view.ttlMs,
    grantedAt: new Date(view.grantedAtUnixMs),
    ...(view.shared && { shared: true }),
    ...(view.lifeline && { lifelineNote: view.lifeline.explanation }),
  });
}

/** Converts the end of a lease to its public type. */
export function endInfo(view: EndedView): EndInfo {
  return serializable({ reason: view.reason, by: view.by, note: view.note, currentToken: BigInt(view.currentToken) });
}

/** Converts the result of a renewal or verification to its public type. */
export function tokenState(state: LeaseState): TokenState {
  return state.type === 'live'
    ? { current: true, ttlMs: state.ttlMs }
    : { current: false, ended: endInfo(state.ended) };
}

/** Converts a Get response to its public type. */
export function domainInfo(response: GetAnswer): DomainInfo {
  return { ...domainSummary(response), waiters: response.waiters.map(waiterInfo) };
}

/** Converts an entry of a List response to its public type. */
export function domainSummary({ domain, lease, leftMs, queueLength, coolDownLeftMs }: DomainView): DomainSummary {
  return { domain, lease: lease === undefined ? undefined : leaseInfo(lease), leftMs, queueLength, coolDownLeftMs };
}

function waiterInfo({ holder, metadata, queuedAtUnixMs }: WaiterView): WaiterInfo {
  return { holder, metadata: Object.fromEntries(metadata), queuedAt: new Date(queuedAtUnixMs) };
}
