/** The types that all guards share: the lease that they take and the outcomes that they return. */

/** The part of a lease that a guard needs. The client's `Lease` fits, as does any object with these fields. */
export interface FencedLease {
  /** The ownership domain: the name of the lock. Guards keep a separate fence for each domain. */
  readonly domain: string;
  /** The fencing token, from 1 to 2^63 − 1. Guards compare it exactly, as a 64-bit integer. */
  readonly token: bigint;
  /** The name of the cluster that granted the lease. */
  readonly cluster: string;
  /** The cluster's id, which is new at each bootstrap. Guards compare it only for equality. */
  readonly incarnation: string;
  /**
   * The source of a token that Fencepost did not grant, as `kind:name`, such as `etcd:prod`: printable ASCII without
   * spaces or commas, at most 255 characters. Without it, and for the kind `fencepost`, the issuer is `fencepost:`
   * followed by `cluster`.
   */
  readonly issuer?: string;
  /** Whether readers share the token. The work of `fenced` may then only read. */
  readonly shared?: boolean | undefined;
}

/** A lease as guards accept it. A lease that went through `JSON.stringify` and `JSON.parse` fits as it is. */
export interface LeaseInput extends Omit<FencedLease, 'token'> {
  /** The fencing token, from 1 to 2^63 − 1: a `bigint`, or its decimal string without a sign or leading zeros. */
  readonly token: bigint | string;
}

/** The operation took effect, and the fence is at the lease's token. */
export interface Applied<T> {
  /** Identifies the outcome. */
  readonly status: 'applied';
  /** The value that the work returned. */
  readonly value: T;
  /**
   * The fence's previous incarnation, if this operation was the first from a different incarnation of the cluster.
   * The higher token makes the change safe, but it is worth logging.
   */
  readonly earlierIncarnation: string | undefined;
}

/** The resource has already accepted a higher token. Nothing was changed. Do not retry under this lease. */
export interface Stale {
  /** Identifies the outcome. */
  readonly status: 'stale';
  /** The highest token that the resource has accepted in the domain. */
  readonly fence: bigint;
}

/** The lease was rejected for a reason other than a stale token. Nothing was changed. An operator needs to act. */
export interface Rejected {
  /** Identifies the outcome. */
  readonly status: 'rejected';
  /**
   * The cause of the rejection.
   *
   * - `issuer`: the fence belongs to another cluster or coordinator, so the tokens are not comparable.
   * - `incarnation`: the token equals the fence but is from another incarnation, so the two leases have no order.
   * - `jump`: the token is so far above the fence that no cluster can have granted it.
   */
  readonly reason: 'issuer' | 'incarnation' | 'jump';
  /** A description of the problem and its remedy, for an operator. */
  readonly message: string;
}

/**
 * The lease passed the fence, but a row condition of the operation matched no row. Nothing was changed. Only guards
 * with row conditions return this outcome.
 */
export interface Missing {
  /** Identifies the outcome. */
  readonly status: 'missing';
}

/**
 * Every attempt failed because of contention, such as a serialization failure, a deadlock or a lock timeout. Nothing
 * was changed. The lease may still be valid, so the caller may retry after a pause. Only guards of resources with
 * their own concurrency control return this outcome.
 */
export interface Retry {
  /** Identifies the outcome. */
  readonly status: 'retry';
  /** The number of attempts that the guard made, including the first. */
  readonly attempts: number;
  /** The resource's error from the last attempt. */
  readonly cause: unknown;
}

/** The result of a guarded operation; check `status`. Failures of the resource itself are thrown, not returned. */
export type Outcome<T> = Applied<T> | Stale | Rejected | Missing | Retry;
