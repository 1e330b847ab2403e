/**
 * The cluster version decides which kinds of entries and records the members may write. It is replicated, and rises only
 * when every member supports the next one. See docs/operations/upgrade.md.
 */

/** The version of a cluster that has never raised it. */
export const FIRST_CLUSTER_VERSION = 1;
/** From this version on, each new leader commits an Advance before it grants. */
export const ADVANCE_VERSION = 2;
/** From this version on, a lease may have a minimum hold. */
export const MIN_HOLD_VERSION = 3;
/** From this version on, an operator may resize or delete a semaphore. */
export const SEMAPHORE_CHANGE_VERSION = 3;
/** From this version on, the leader logs how long minimum holds and cool-downs have lasted. */
export const HOLD_CHECKPOINT_VERSION = 4;
/** From this version on, a cool-down records its principal for the quotas, and an operator may end it. */
export const COOL_DOWN_CONTROL_VERSION = 4;
/** From this version on, a request that waits during the grant freeze creates its semaphore. */
export const FROZEN_SEMAPHORE_VERSION = 4;
/** From this version on, a lease may be shared. */
export const SHARED_VERSION = 5;
/** From this version on, cool-downs have a limit of their own. In versions 4 and 5 they count as leases. */
export const COOL_DOWN_LIMIT_VERSION = 6;
/** From this version on, a lease may have a crash grace. */
export const LIFELINE_VERSION = 7;
/** From this version on, a new semaphore may be forgotten while it is idle, to make room for another. */
export const FORGETTABLE_SEMAPHORE_VERSION = 8;
/** From this version on, a release records the outcome of its work. */
export const WORK_OUTCOME_VERSION = 8;
/** From this version on, a waiter's slack may reach its whole TTL. An earlier leader would allow only for half of it. */
export const LONG_SLACK_VERSION = 8;
/** The highest version that this build supports. */
export const LATEST_CLUSTER_VERSION = 8;
