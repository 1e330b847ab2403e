/** Reports the outcomes of guarded operations to the application. */
import { errorMessage } from '../../base/error-message.js';
import { serializable } from '../../base/json.js';
import { rejectionHookOf } from '../../base/rejection-hook.js';
import type { FencedLease, LeaseInput, Outcome } from './types.js';

/** A guarded operation that has ended with an outcome. */
export interface GuardEvent {
  /** The operation's leases, sorted by domain. */
  readonly leases: readonly FencedLease[];
  /** The result of the operation. An `applied` outcome has no `value` here, so no application data reaches a log. */
  readonly outcome: Outcome<undefined>;
}

/** Options of every guard. */
export interface ObserverOptions {
  /**
   * Called once for each operation that ends with an outcome, after any retries and before the caller gets the outcome.
   * Use it to count stale and rejected writes. It is not called for an error without an outcome, such as a lost
   * connection. `advance` reports `applied` before the caller's transaction commits.
   *
   * The guard does not wait for a returned promise. A failure of the observer becomes a process warning and does not
   * change the outcome.
   */
  readonly observer?: (event: GuardEvent) => unknown;
}

/** Passes an outcome to the observer, and returns that outcome. */
export type Observe = <O extends Outcome<unknown>>(leases: readonly FencedLease[], outcome: O) => O;

/** Returns the function through which a guard returns its outcomes. Throws a TypeError for an invalid `observer`. */
export function observerOf({ observer }: ObserverOptions): Observe {
  if (observer === undefined) return reportIfRejected;
  if (typeof observer !== 'function') throw new TypeError(`observer must be a function, not ${typeof observer}`);
  const notify = async (event: GuardEvent): Promise<void> => {
    await observer(event);
  };
  return (leases, outcome) => {
    // The write may already be committed. An error here would make the caller believe that it failed.
    notify(eventOf(leases, outcome)).catch((error: unknown) => {
      process.emitWarning(`the observer of a Fencepost guard failed: ${errorMessage(error)}`);
    });
    return reportIfRejected(leases, outcome);
  };
}

/** Reports a stale or rejected operation once, through the first lease that has a listener. Returns `outcome`. */
export function reportIfRejected<O extends Outcome<unknown>>(
  leases: LeaseInput | readonly LeaseInput[],
  outcome: O,
): O {
  if (outcome.status === 'stale' || outcome.status === 'rejected')
    [leases].flat().map(rejectionHookOf).find(Boolean)?.(outcome.status === 'stale' ? 'stale' : outcome.reason);
  return outcome;
}

/** Builds the event from copies, so that the observer cannot change the caller's outcome. */
function eventOf(leases: readonly FencedLease[], outcome: Outcome<unknown>): GuardEvent {
  return {
    leases: leases.map((lease) => serializable({ ...lease })),
    outcome: serializable(outcome.status === 'applied' ? { ...outcome, value: undefined } : { ...outcome }),
  };
}
