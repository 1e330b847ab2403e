/** Limits and defaults that several modules share. The name of a constant includes its unit. */

/** The interval between two ticks of the Raft core. */
export const TICK_MS = 10;
/** The interval between a leader's heartbeats. */
export const HEARTBEAT_MS = 100;
/** The minimum election timeout. Each timeout is drawn at random between this and {@link ELECTION_MAX_MS}. */
export const ELECTION_MIN_MS = 500;
/** The maximum election timeout. */
export const ELECTION_MAX_MS = 1_000;

/** The default TTL of a lease. */
export const DEFAULT_TTL_MS = 15_000;
/** The maximum TTL: one day. */
export const MAX_TTL_MS = 86_400_000;
/** The maximum size of a holder's name in UTF-8. */
export const MAX_HOLDER_BYTES = 255;
/** The maximum size of a lease's metadata in UTF-8, keys and values together. */
export const MAX_METADATA_BYTES = 4_096;
/** The maximum size of a force-release note in UTF-8. */
export const MAX_NOTE_BYTES = 500;
/** The maximum number of leases in one Renew. */
export const MAX_RENEW_LEASES = 1_000;

/** The maximum number of domains in a List page. */
export const MAX_PAGE_SIZE = 1_000;
/** The number of domains in a List page if the call sets no page size. */
export const DEFAULT_PAGE_SIZE = 100;
/** A List page also ends at this size, well below the 4 MiB that stock gRPC clients and other nodes accept. */
export const MAX_PAGE_BYTES = 1024 * 1024;

/** The deadline of a call for which the client set none. */
export const DEFAULT_CALL_MS = 30_000;
/** The longest deadline that a node honours. A longer one is shortened to this. */
export const MAX_CALL_MS = 3_600_000;
/** The maximum number of calls that a node parks while it has no leader. */
export const MAX_PARKED_CALLS = 10_000;
/** How long a node without a leader parks a call: twice the maximum election timeout. */
export const MAX_PARKED_MS = 2 * ELECTION_MAX_MS;
/** A node responds to a waiting call this long before its deadline, so that the response arrives in time. */
export const RESPOND_BEFORE_DEADLINE_MS = 250;

/** The longest long poll of a queued Acquire. Most polls end sooner: after half the TTL, or before their deadline. */
export const MAX_LONG_POLL_MS = 20_000;
/** A poll that will be repeated ends after this share of its timeout, so that a slow node or link does not fail it. */
export const POLL_SHARE = 3 / 4;
/** The token in a liveness check. No lease ever has it. */
export const CHECK_TOKEN = 1;
/**
 * Disconnected waiters that one log entry may skip in one queue. The entry lists their ids and must fit into a message
 * between nodes, however long queues may be. The next waiter gets the lease, which expires if that waiter is gone too.
 */
export const MAX_SKIPPED_WAITERS = 10_000;
/** The maximum time in a queue: one day. */
export const MAX_WAIT_MS = 86_400_000;
/** The maximum cool-down: ten minutes. */
export const MAX_COOL_DOWN_MS = 600_000;
/** The longest minimum hold of a lease. */
export const MAX_MIN_HOLD_MS = 86_400_000;

/**
 * The default limit on the waiters of one domain. This limit and the next four are replicated state, first set by the
 * Genesis record. `shared-limits.ts` lists the ones that an operator can change later.
 */
export const MAX_QUEUE = 1_000;
/** The default limit on one principal's leases and waiters together. */
export const MAX_LEASES_PER_PRINCIPAL = 1_000_000;
/** The default limit on one principal's waiters. */
export const MAX_WAITERS_PER_PRINCIPAL = 100_000;
/**
 * The limit on the cool-downs of a principal or prefix, unless its quota of leases is higher. `apply` reads it, so
 * another value needs a new cluster version.
 */
export const MIN_COOL_DOWN_LIMIT = 10_000;
/** The maximum number of semaphores that a cluster stores. `core/lease/semaphore-quota.ts` divides it among the principals. */
export const MAX_SEMAPHORES = 10_000;
/** The minimum number of finished requests that the state remembers, in order to recognise a retried request id. */
export const FINISHED_REQUESTS = 65_536;
/** The maximum number of prefix quotas. Every lease and every waiter is checked against all of them. */
export const MAX_PREFIX_QUOTAS = 100;
/** The maximum value of a quota. */
export const MAX_QUOTA = 1_000_000_000;
/** The default limits of a new cluster's state machine. */
export const STATE_LIMITS = {
  finishedRequests: FINISHED_REQUESTS,
  queue: MAX_QUEUE,
  leasesPerPrincipal: MAX_LEASES_PER_PRINCIPAL,
  waitersPerPrincipal: MAX_WAITERS_PER_PRINCIPAL,
  semaphores: MAX_SEMAPHORES,
  prefixes: [],
} as const;
/** A leader rejects client commands above this much uncommitted payload. */
export const MAX_UNCOMMITTED_BYTES = 16 * 1024 * 1024;
/**
 * The share of {@link MAX_UNCOMMITTED_BYTES} and {@link MAX_PARKED_CALLS} that acquires may use. Under overload,
 * acquires are rejected first, which leaves room for renewals and releases.
 */
export const ACQUIRE_FRACTION = 0.75;
/** A new leader starts this many timers per tick for each of leases, waiters and cool-downs: a few ms of work. */
export const TIMERS_PER_TICK = 5_000;
/** The budget of each kind of deferrable work in one step, in approximate microseconds. See `core/replica/step-budget.ts`. */
export const STEP_BUDGET = 15_000;
/** A leader rejects client commands above this many committed but unapplied entries. */
export const MAX_UNAPPLIED_ENTRIES = 50_000;
/**
 * The maximum payload of one append message. A single larger entry is still sent. A link of 1 Mbit/s carries one well within
 * an election timeout, so a burst does not make its leader look stuck.
 */
export const MAX_APPEND_BYTES = 24 * 1024;
/** The maximum number of append messages in flight to one follower. */
export const MAX_INFLIGHT_APPENDS = 192;
/** The maximum payload in flight to one follower. */
export const MAX_INFLIGHT_BYTES = 4 * 1024 * 1024;
/** An internal command (Expire, Checkpoint, ClearCheckpoint) is split at this size. */
export const MAX_INTERNAL_COMMAND_BYTES = 64 * 1024;

/** A snapshot is due when the changed records reach this size. */
export const SNAPSHOT_AFTER_BYTES = 256 * 1024;
/** A snapshot is also due this long after the first change since the previous snapshot. */
export const SNAPSHOT_AFTER_MS = 1_000;
/** The shortest pause between two rereadings of a node's stored data. A large store gets a longer one. */
export const SCRUB_PAUSE_MS = 20_000;
/** The log that is kept before a snapshot for slow followers. A follower that lags further gets a snapshot. */
export const LOG_KEEP_BYTES = 8 * 1024 * 1024;
/** The log that is kept for the oldest snapshot transfer. A transfer that needs more is aborted. */
export const LOG_KEEP_TRANSFER_BYTES = 256 * 1024 * 1024;
/** The size of one snapshot chunk. A node encodes or decodes a chunk in one step. */
export const SNAPSHOT_CHUNK_BYTES = 128 * 1024;

/** A watch fails if the node has not applied its start revision after this long. */
export const WATCH_AHEAD_MS = 10_000;
/** The limits on a node's watchers. */
export const WATCH_LIMITS = {
  /** The encoded size of the event buffer that all watchers share. A watcher that lags further gets `compacted`. */
  ringBytes: 16 * 1024 * 1024,
  /** The usual size of a message; each watcher has one in flight. The events of a single revision may exceed it. */
  batchBytes: 32 * 1024,
  /** One revision's events are split into messages of this size, because stock gRPC clients reject 4 MiB. */
  messageBytes: 1024 * 1024,
  /** The maximum number of watchers on one node. A watcher counts until its stream is closed. */
  watchers: 5_000,
  /** The maximum number of one principal's watchers on one node. */
  watchersPerPrincipal: 1_000,
} as const;

/** The maximum size of a `host:port`: a DNS name of 253 characters, a colon and a port. */
export const MAX_ADDRESS_BYTES = 259;
/** The maximum number of members, learners included. More members would slow every grant for no gain in safety. */
export const MAX_MEMBERS = 7;
/** A membership change that has to wait is long-polled for this long. The response then reports its progress. */
export const MEMBER_CHANGE_POLL_MS = 1_000;
/** A learner may be promoted once it lags by at most this many entries: about 0.1 s of a busy cluster's writes. */
export const CAUGHT_UP_ENTRIES = 1_000;

/** The lowest memory quota of a node. Its buffers and open calls are sized from the quota too, and need this much. */
export const MIN_MEMORY_QUOTA_BYTES = 8 * 1024 * 1024;
/** The heap that the watch history may take, or the memory quota if that is lower. */
export const WATCH_HISTORY_HEAP_BYTES = 48 * 1024 * 1024;
/** The heap that the log behind the last snapshot may take, or the memory quota if that is lower. */
export const LOG_KEEP_HEAP_BYTES = 24 * 1024 * 1024;

/** New acquires are rejected while free disk space is below this. */
export const DISK_FLOOR_BYTES = 512 * 1024 * 1024;

/** Bootstrap fails if the members' wall clocks differ by more than this. */
export const MAX_BOOTSTRAP_CLOCK_SPREAD_MS = 10_000;
/** Bootstrap fails if the wall clock is more than this (20 years) after the build date. */
export const MAX_CLOCK_AFTER_BUILD_MS = 20 * 365.25 * 86_400_000;
/** A floor may be at most this far (20 years) ahead of the clock. That covers every revision that a clock can cause. */
export const MAX_FLOOR_AHEAD_US = MAX_CLOCK_AFTER_BUILD_MS * 1_000;
/**
 * The least distance from a floor or a backup that is ahead of the clock to the new base: one day. It covers a clock in
 * the wrong time zone, or ten days of 100 000 entries a second.
 */
export const RECOVERY_MARGIN_US = 86_400_000_000;
/** Within its term, a leader does not follow wall clocks that jump further ahead than this (30 days). */
export const MAX_FOLLOWED_JUMP_MS = 30 * 86_400_000;
/** A leader may warn when its next revision comes within this (one hour) of the wall clock. */
export const MIN_REVISION_HEADROOM_US = 3_600_000_000;

/** The clock rate error that the expiry guarantee tolerates, as a fraction. See `docs/guarantees.md`. */
export const CLOCK_DRIFT = 0.01;
/** The leader adds this margin to a lease's TTL before it expires the lease. */
export const EXPIRY_MARGIN_MS = 100;

/** The date of this release, 2026-12-01. An earlier wall clock must be wrong, so bootstrap rejects it. */
export const BUILD_DATE_UNIX_MS = 1_796_083_200_000;
/** The schedules of a cluster. Applying an entry depends on it, so a change needs a new cluster version. */
export const MAX_SCHEDULES = 40_000;
