/** The interfaces that the author of a guard implements to run the conformance kit. */
import type { FencedLease, Outcome } from '../core/types.js';

/** The names of all conformance cases, in the order in which they run. */
export const CASE_NAMES = [
  'first write',
  'equal token',
  'higher token',
  'stale token',
  'tenure',
  'stale after delete and re-creation',
  'two items of one domain',
  'two domains',
  'several domains in one mutation',
  'stale behind a raise',
  'raise during a stale write',
  'raise during the first write',
  'failed work',
  'crash between check and commit',
  'lost response',
  'restart',
  'passage of time',
  'tokens of different lengths',
  '2^53 boundary',
  'poison token, capped',
  'poison token, reset',
  'equal token of another incarnation',
  'greater token of another incarnation',
  'another issuer',
  'another issuer, allowed',
  'write without a lease',
  'two holders racing',
] as const;

/** The name of a case. */
export type CaseName = (typeof CASE_NAMES)[number];

/**
 * A hook with which the kit pauses or fails a guarded write. If the guard runs the caller's work between the fence
 * check and the commit, the write must await the hook there once. If the hook rejects, the write must abort and reject.
 */
export type Between = () => Promise<void>;

/**
 * A store behind the guard under test. The store holds short strings, addressed by domain and item name. An item need
 * not exist before it is written. Methods return the guard's outcome unchanged and throw on failures.
 *
 * Not every store can implement the optional members. A case that needs an absent member fails, unless
 * {@link GuardSubject.skips} lists the case with a reason.
 */
export interface GuardedStore {
  /** Only raises the fence, as a guard's `fenced` does with empty work. */
  open(lease: FencedLease): Promise<Outcome<unknown>>;
  /** Creates or overwrites the item with `value` in one guarded operation. */
  write(lease: FencedLease, item: string, value: string, between: Between): Promise<Outcome<unknown>>;
  /** Reads the committed value, bypassing the guard. Resolves to undefined if the item does not exist. */
  read(domain: string, item: string): Promise<string | undefined>;
  /** Releases the resources that {@link GuardSubject.create} allocated. */
  close(): Promise<void>;

  /** Removes the item in one guarded operation. */
  remove?(lease: FencedLease, item: string): Promise<Outcome<unknown>>;
  /** Stores `value` in this item of every lease's domain, in one guarded operation. */
  writeAll?(leases: readonly FencedLease[], item: string, value: string): Promise<Outcome<unknown>>;
  /**
   * Like {@link write}, but kills the writing process or connection after the fence check and before the operation
   * ends. Resolves when the writer is gone and the store is available again.
   */
  writeAndCrash?(lease: FencedLease, item: string, value: string): Promise<void>;
  /**
   * Like {@link write}, but drops the store's response once, after the store has applied the write. Returns the outcome
   * that the guard then reports. The guard may also throw.
   */
  writeLosingResponse?(lease: FencedLease, item: string, value: string): Promise<Outcome<unknown>>;
  /** Simulates a process restart: keeps the stored data and discards the guard's in-memory state. */
  restart?(): Promise<void>;
  /** Simulates the passage of time: advances the store's clock by a year, or forces expiry, eviction and compaction. */
  age?(): Promise<void>;
  /**
   * The largest distance from the fence to a token that the guard accepts, as configured for this store; at least
   * 1 000. The limit does not apply to the first token of a domain.
   */
  readonly maxJump?: bigint;
  /** The operator command that sets the fence to this lease, even if that lowers the fence. */
  reset?(lease: FencedLease): Promise<void>;
  /** The operator command that makes the domain's fence accept the tokens of another cluster. */
  allowIssuer?(domain: string, cluster: string): Promise<void>;
  /** Writes without a lease, over the same connections as guarded writes. Throws if the store rejects the write. */
  writeWithoutLease?(domain: string, item: string, value: string): Promise<void>;
}

/** A guard under test. */
export interface GuardSubject {
  /** The name of the guard in failure messages. */
  readonly name: string;
  /** Creates an empty store. The kit calls this once for each case that it runs. */
  create(): Promise<GuardedStore>;
  /** The cases that do not apply to this guard, each with a reason. The results include the reasons. */
  readonly skips?: Partial<Record<CaseName, string>>;
}
