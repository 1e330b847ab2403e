/** The public types of a lease and of its listener. */
import type { LeaseInfo } from '../views.js';

/**
 * A lease that this client acquired. The client renews it in the background until it is released or lost. A lost lease
 * stays lost: to continue, acquire a new lease, which has a new token.
 *
 * Send `token` with every protected operation, and let a guard at the resource check it. `state`, `isHeld` and `signal`
 * only avoid wasted work, because the process may be paused right after it checks them.
 */
export interface Lease extends LeaseInfo, AsyncDisposable {
  /** The name of the cluster that granted the lease. */
  readonly cluster: string;
  /** The source of the token as guards store it: `fencepost:` followed by {@link cluster}. Pass it to SQL functions. */
  readonly issuer: string;
  /** The incarnation of that cluster: 32 hex digits, new at each bootstrap. */
  readonly incarnation: string;
  /**
   * Aborts with a {@link LeaseLostError} when the lease is lost, or when the client is closed during the work of
   * `withLease` or `withLeases`. Only a loss makes {@link state} `lost`. It does not abort on `release`. After a
   * process pause the signal may fire late, so call {@link isHeld} before each action that no guard checks.
   */
  readonly signal: AbortSignal;
  /**
   * The current state. Each access reads the clocks.
   *
   * - `held`: the safe deadline has not passed.
   * - `jeopardy`: the clocks disagree, or the process was paused, by more than a third of the TTL, or the lifeline
   *   of a lease with `crashGraceMs` broke. Suspend the work until the next renewal or the safe deadline decides.
   * - `lost`: the safe deadline or the progress timeout passed, or the cluster ended the lease. This state is final.
   * - `released`: the holder released the lease. This state is final.
   */
  readonly state: 'held' | 'jeopardy' | 'lost' | 'released';
  /** Reads the clocks and returns true if the state is `held`, or is `jeopardy` only because the lifeline broke. */
  isHeld(): boolean;
  /** Throws a {@link LeaseLostError} unless {@link isHeld} is true and {@link signal} has not aborted. */
  check(): void;
  /**
   * Reads the clocks and returns the milliseconds until the safe deadline, assuming no further renewal. Returns 0 if
   * the lease is lost or released. The value is not reliable in `jeopardy`.
   */
  leftMs(): number;
  /**
   * Restarts the `progressTimeoutMs`. It sends nothing, and has no effect without that option or after the timeout.
   */
  progress(): void;
  /**
   * Marks the work as failed, so that the history does not show it as a success. Call it before the release, which cannot
   * see an exception under `await using`. `withLease`, `elect`, `group` and `schedule` call it themselves. The listener
   * gets `error`, and the cluster never does.
   */
  reportFailure(error: unknown): void;
  /**
   * Ends the lease, so that the next waiter gets the domain at once. Call it only after the work has finished. It has
   * no effect on a lease that is already released or lost.
   *
   * Never rejects, and takes at most `callTimeoutMs`. If no node is reachable in that time, the client keeps trying in
   * the background for up to one TTL, after which the lease has expired anyway.
   */
  release(): Promise<void>;
}

/** The end of a wait, the end of a lease, or a rejection at a fence. */
export interface ListenerEvent {
  /**
   * What has happened.
   *
   * - `acquired`: a wait ended with a grant. Exactly one of `released` and `lost` follows.
   * - `not_acquired`: a wait ended without a grant.
   * - `released`: the holder or the close of the client ended the lease.
   * - `lost`: the safe deadline or the progress timeout passed, or the cluster ended the lease.
   * - `lost_before_release`: after `released`, the response revealed that an operator or a crash grace had ended the lease.
   * - `rejected`: a fence rejected the lease, perhaps after its end.
   */
  readonly type: 'acquired' | 'not_acquired' | 'released' | 'lost' | 'lost_before_release' | 'rejected';
  /** The domain of the lease, or else the requested one. */
  readonly domain: string;
  /** The lease. It is undefined for `not_acquired`. */
  readonly lease: Lease | undefined;
  /** A fixed word, such as `held`, `cancelled`, `deadline` or `stale`. It is undefined for `acquired` and `released`. */
  readonly reason: string | undefined;
  /** The length of the wait or the hold that the event ends, or else 0. */
  readonly durationMs: number;
  /**
   * What the acquire threw, for the reason `error`, or what the work threw before `released` or `lost`. It is absent
   * otherwise, and for work that only obeyed an abort.
   */
  readonly error?: unknown;
}

/** Gets the events of all leases of a client. A failure of a method causes only a warning. */
export interface LeaseListener {
  /** Gets each event. The client does not await a returned promise, so slow work must be asynchronous. */
  onEvent(event: ListenerEvent): unknown;
  /**
   * Starts the work of `withLease`, `withLeases`, `elect` or `group` in an asynchronous context of the listener's
   * choice. If the method returns without calling `start`, the client starts the work itself.
   */
  aroundWork?(lease: Lease, start: () => void): unknown;
}
