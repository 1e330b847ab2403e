/** Derives the options of a replica from the settings of its node. */
import { randomBytes } from 'node:crypto';
import { getHeapStatistics } from 'node:v8';
import type { DirectoryId } from '../../base/ids.js';
import {
  LOG_KEEP_BYTES,
  LOG_KEEP_TRANSFER_BYTES,
  MAX_APPEND_BYTES,
  MAX_INFLIGHT_APPENDS,
  MAX_INFLIGHT_BYTES,
  MAX_PAGE_BYTES,
  MAX_PARKED_CALLS,
  MAX_UNAPPLIED_ENTRIES,
  MAX_UNCOMMITTED_BYTES,
  MIN_MEMORY_QUOTA_BYTES,
  SCRUB_PAUSE_MS,
  SNAPSHOT_AFTER_BYTES,
  SNAPSHOT_AFTER_MS,
  STATE_LIMITS,
  STEP_BUDGET,
  TIMERS_PER_TICK,
  WATCH_LIMITS,
} from '../../base/limits.js';
import { NODE_POLLS_PER_SECOND, WAITER_GRACE_MS } from '../../base/protocol-times.js';
import { DISK_TEST_MS } from '../../base/verdict.js';
import type { StateLimits } from '../../core/lease/types.js';
import type { ReplicaOptions } from '../../core/replica/types.js';
import type { NodeConfig } from './types.js';

/** Returns the options for the replica that runs on `directory`, with a new random seed. */
export function replicaOptions(config: NodeConfig, directory: DirectoryId): ReplicaOptions {
  const { nodeId: node, heartbeatMs, electionMinMs, electionMaxMs, tickMs, diskFloorBytes } = config;
  const { auditGrants, auditReleases } = config;
  return {
    self: { node, directory },
    addresses: addressesOf(config),
    heartbeatMs,
    electionMinMs,
    electionMaxMs,
    tickMs,
    maxClusterVersion: config.maxClusterVersion,
    floor: config.floor,
    autoRepair: config.autoRepair,
    diskTestMs: DISK_TEST_MS,
    scrubPauseMs: SCRUB_PAUSE_MS,
    memoryQuotaBytes: memoryQuota(config.memoryQuotaBytes),
    diskFloorBytes,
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
    limits: limitsOf(config),
    auditGrants,
    auditReleases,
    watch: WATCH_LIMITS,
    seed: randomBytes(4).readUInt32LE(),
  };
}

/** Returns the peer addresses from the `members` setting. */
export function addressesOf({ members }: NodeConfig): ReplicaOptions['addresses'] {
  return members.map(({ nodeId, peerAddress }) => ({ node: nodeId, peerAddress }));
}

/** Returns the limits that a cluster starts with if this node bootstraps it. */
export function limitsOf({
  queueLimit,
  leasesPerPrincipal,
  waitersPerPrincipal,
  prefixQuotas,
}: NodeConfig): StateLimits {
  return { ...STATE_LIMITS, queue: queueLimit, leasesPerPrincipal, waitersPerPrincipal, prefixes: prefixQuotas };
}

/**
 * For the code, V8's young generation, the finished requests, the watch history and the log. The finished requests take
 * an estimated 30 MB, or up to 150 MB with the longest names and notes.
 */
const RESERVED_BYTES = 256 * 1024 * 1024;

/**
 * Returns the bytes that leases and waiters may use: `configured`, or a third of the unreserved heap if that is 0. A
 * follower holds two states while it installs a snapshot, and open calls use the last third. A tiny heap still gets a
 * sixteenth.
 */
export function memoryQuota(configured: number, heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = configured > 0 ? configured : Math.max((heapBytes - RESERVED_BYTES) / 3, heapBytes / 16);
  return Math.max(MIN_MEMORY_QUOTA_BYTES, Math.floor(bytes));
}
