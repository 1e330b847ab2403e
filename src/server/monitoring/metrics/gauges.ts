/** Gauges for a replica's state. */
import { getHeapStatistics } from 'node:v8';
import type { Registry } from '@prometheus-io/client';
import { commitIndex, followers, lastIndex, leaderOf, roleName, stableIndex } from '../../../core/raft/view.js';
import { leaderVerdicts } from '../../../core/replica/health/verdicts.js';
import { currentConfiguration } from '../../../core/replica/membership/current.js';
import { revisionHeadroomUs } from '../../../core/replica/revisions/headroom.js';
import type { Context } from '../../../core/replica/state.js';
import { applyLag } from '../readiness.js';
import { scraped } from '../../log/scraped.js';

const ROLES = ['leader', 'candidate', 'follower'] as const;

/** Registers the gauges for `context`. {@link applyLag} explains `leaderCommit`. */
export function addGauges(
  registry: Registry,
  context: Readonly<Context>,
  leaderCommit: () => number,
  alarms: () => number,
): void {
  const { raft } = context;
  const { gauge, gaugeBy } = scraped(registry);
  gaugeBy(
    'role',
    'fencepost_role',
    '1 for the current role of this node (leader, candidate or follower), and 0 for the other roles.',
    () => ROLES.map((role) => [role, Number(role === roleName(raft))] as const),
  );
  gauge('fencepost_has_leader', '1 while this node is the leader or knows the leader.', () =>
    Number(leaderOf(raft) !== undefined),
  );
  gauge('fencepost_term', 'The current Raft term; increases with every election.', () => raft.hard.term);
  gauge('fencepost_last_index', 'Index of the last log entry.', () => lastIndex(raft));
  gauge('fencepost_durable_index', 'Highest log index that this node has synced to disk.', () => stableIndex(raft));
  gauge('fencepost_commit_index', 'Highest log index that this node knows to be committed.', () => commitIndex(raft));
  gauge('fencepost_applied_index', 'Highest log index that this node has applied.', () => context.applied);
  gauge(
    'fencepost_apply_lag_entries',
    'Log entries that a leader has reported as committed, but that this node has not applied yet.',
    () => applyLag(context, leaderCommit()),
  );
  gaugeBy(
    'member',
    'fencepost_member_lag_entries',
    'Log entries that this member has not acknowledged. Only the leader reports this metric.',
    () => memberLags(context),
  );
  gaugeBy(
    'member',
    'fencepost_member_reachable',
    '1 while the leader receives messages from this member. Only the leader reports this metric.',
    () => reachability(context),
  );
  gaugeBy(
    'member',
    'fencepost_member_working',
    "1 while the leader's verdict on this member is working. Only the leader reports this metric.",
    // A node that is being replaced is listed twice, and the label may occur only once.
    () => new Map(leaderVerdicts(context).map(({ node, condition }) => [node, Number(condition === 'working')])),
  );
  gauge(
    'fencepost_voters',
    'Number of voting members in the cluster, as far as this node knows.',
    () => currentConfiguration(context).voters.length,
  );
  gauge(
    'fencepost_cluster_version',
    'The cluster version that this node has applied.',
    () => context.lease.clusterVersion,
  );
  gauge(
    'fencepost_max_cluster_version',
    'The highest cluster version that this node allows.',
    () => context.options.maxClusterVersion,
  );
  gauge('fencepost_alarms', 'Number of alarms that this node has now. `fencepost status` lists them.', alarms);
  gauge(
    'fencepost_disk_free_bytes',
    'Free space on the file system of the data directory.',
    () => context.health.diskFree ?? NaN,
  );
  gauge(
    'fencepost_disk_floor_bytes',
    'The free-disk limit (diskFloorBytes). With less free space, new leases may be rejected.',
    () => context.options.diskFloorBytes,
  );
  gauge('fencepost_leases', 'Leases currently held.', () => context.lease.leases.size);
  gauge('fencepost_waiters', 'Requests waiting in a queue.', () => context.lease.counts.waiters);
  gauge(
    'fencepost_memory_used_bytes',
    'Estimated heap memory that the leases and waiters use.',
    () => context.lease.footprint,
  );
  gauge(
    'fencepost_memory_quota_bytes',
    'Heap memory that the leases and waiters may use, which is the smallest memory quota among the members.',
    () => context.memory.quota.bytes,
  );
  gauge(
    'fencepost_heap_used_bytes',
    'Heap memory in use, including garbage that has not been collected yet.',
    () => getHeapStatistics().used_heap_size,
  );
  gauge(
    'fencepost_heap_limit_bytes',
    'The heap size at which the process runs out of memory.',
    () => getHeapStatistics().heap_size_limit,
  );
  gauge(
    'fencepost_revision_headroom_seconds',
    'The seconds by which the wall clock is ahead of the latest revision, read as microseconds since 1970. Far below 0, a rebuilt cluster needs a token floor that is at least this far in the future.',
    () => (revisionHeadroomUs(context) - (context.genesis.leadUs ?? 0)) / 1_000_000,
  );
}

/** While a member is being replaced, two directories share its node id. The larger lag is reported. */
function memberLags({ raft }: Readonly<Context>): Map<string, number> {
  const lags = new Map<string, number>();
  for (const { member, match } of followers(raft))
    lags.set(member.node, Math.max(lags.get(member.node) ?? 0, lastIndex(raft) - match));
  return lags;
}

/** A node that is being replaced is reachable if either of its directories is. */
function reachability({ raft }: Readonly<Context>): Map<string, number> {
  const reachable = new Map<string, number>();
  for (const { member, active } of followers(raft))
    reachable.set(member.node, Math.max(reachable.get(member.node) ?? 0, Number(active)));
  return reachable;
}
