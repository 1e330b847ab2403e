/**
 * The cluster version decides which kinds of entries and records the members may write. It is replicated, and rises only
 * when every member supports the next one. See docs/operations/upgrade.md.
 */

/** The version of a new cluster, until its first leader raises it. */
export const FIRST_CLUSTER_VERSION = 1;

// Stored logs, snapshots and backups may be from below these versions, and must give the results that they gave then.

/** From this version on, each new leader commits an Advance before it grants. */
export const ADVANCE_VERSION = 2;
/** From this version on, a cool-down records its principal for the quotas. */
export const COOL_DOWN_CONTROL_VERSION = 4;
/** From this version on, a request that waits during the grant freeze creates its semaphore. */
export const FROZEN_SEMAPHORE_VERSION = 4;
/** From this version on, cool-downs have a limit of their own. In versions 4 and 5 they count as leases. */
export const COOL_DOWN_LIMIT_VERSION = 6;
/** From this version on, a new semaphore may be forgotten while it is idle, to make room for another. */
export const FORGETTABLE_SEMAPHORE_VERSION = 8;

/** Every node that passes the handshake supports this version, so a leader raises the cluster to it before it writes. */
export const BASELINE_CLUSTER_VERSION = 8;
/** From this version on, the access rules are replicated. */
export const ACCESS_RULES_VERSION = 9;
/** A node that allows this version takes the leader's tests of its disk. */
export const DISK_TEST_VERSION = 9;
/** A node that allows this version acknowledges forwarded calls. */
export const FORWARD_ACK_VERSION = 9;
/** From this version on, a domain may have a schedule. */
export const SCHEDULE_VERSION = 10;
/** The highest version that this build supports. */
export const LATEST_CLUSTER_VERSION = 10;
