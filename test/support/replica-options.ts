import { LATEST_CLUSTER_VERSION } from '../../src/base/cluster-version.js';
import {
  SNAPSHOT_AFTER_BYTES,
  SNAPSHOT_AFTER_MS,
  DISK_FLOOR_BYTES,
  ELECTION_MAX_MS,
  ELECTION_MIN_MS,
  HEARTBEAT_MS,
  LOG_KEEP_BYTES,
  LOG_KEEP_TRANSFER_BYTES,
  MAX_APPEND_BYTES,
  MAX_PARKED_CALLS,
  MAX_INFLIGHT_APPENDS,
  MAX_INFLIGHT_BYTES,
  MAX_PAGE_BYTES,
  MAX_UNAPPLIED_ENTRIES,
  MAX_UNCOMMITTED_BYTES,
  STEP_BUDGET,
  TICK_MS,
  TIMERS_PER_TICK,
  WATCH_LIMITS,
} from '../../src/base/limits.js';
import { NODE_POLLS_PER_SECOND, WAITER_GRACE_MS } from '../../src/base/protocol-times.js';
import type { Member } from '../../src/core/raft/types.js';
import type { Genesis, ReplicaOptions } from '../../src/core/replica/types.js';

/** The replica options of a production node. The caller adds the seed. */
export function defaultOptions(self: Member, genesis: Genesis): Omit<ReplicaOptions, 'seed'> {
  return {
    self,
    addresses: genesis.members.map(({ node }) => ({ node, peerAddress: `${node}:7201` })),
    heartbeatMs: HEARTBEAT_MS,
    electionMinMs: ELECTION_MIN_MS,
    electionMaxMs: ELECTION_MAX_MS,
    tickMs: TICK_MS,
    maxClusterVersion: LATEST_CLUSTER_VERSION,
    memoryQuotaBytes: 2 ** 30,
    diskFloorBytes: DISK_FLOOR_BYTES,
    maxAppendBytes: MAX_APPEND_BYTES,
    maxInflightAppends: MAX_INFLIGHT_APPENDS,
    maxInflightBytes: MAX_INFLIGHT_BYTES,
    maxUncommittedBytes: MAX_UNCOMMITTED_BYTES,
    maxUnappliedEntries: MAX_UNAPPLIED_ENTRIES,
    maxPageBytes: MAX_PAGE_BYTES,
    stepBudget: STEP_BUDGET,
    timersPerTick: TIMERS_PER_TICK,
    snapshotAfterBytes: SNAPSHOT_AFTER_BYTES,
    snapshotAfterMs: SNAPSHOT_AFTER_MS,
    logKeepBytes: LOG_KEEP_BYTES,
    logKeepTransferBytes: LOG_KEEP_TRANSFER_BYTES,
    maxHeldCalls: MAX_PARKED_CALLS,
    waiterGraceMs: WAITER_GRACE_MS,
    pollsPerSecond: NODE_POLLS_PER_SECOND,
    limits: genesis.limits,
    auditGrants: false,
    auditReleases: false,
    watch: WATCH_LIMITS,
  };
}
