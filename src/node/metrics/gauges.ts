/** Gauges of a replica's state. Each is read when it is scraped and costs nothing in between. */
import { getHeapStatistics } from 'node:v8';
import { Gauge, type Registry } from 'prom-client';
import { commitIndex, followers, lastIndex, leaderOf, roleName, stableIndex } from '../../raft/view.js';
import { revisionHeadroomUs } from '../../replica/leadership.js';
import type { Context } from '../../replica/state.js';
import { applyLag } from '../readiness.js';

const ROLES = ['leader', 'candidate', 'follower'] as const;

/** Puts the gauges of `context` into `registry`. For `announced` see {@link applyLag}. */
export function addGauges(registry: Registry, context: Readonly<Context>, announced: () => number): void {
  const { raft } = context;
  const registers = [registry];
  const gauge = (name: string, help: string, read: () => number) =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  const gaugeBy = (label: string, name: string, help: string, read: () => Iterable<readonly [string, number]>) =>
    new Gauge({
      name,
      help,
      labelNames: [label],
      registers,
      collect() {
        this.reset();
        for (const [key, value] of read()) this.set({ [label]: key }, value);
      },
    });

  gaugeBy('role', 'fencepost_role', '1 for the role of this node, 0 for the others.', () =>
    ROLES.map((role) => [role, Number(role === roleName(raft))] as const),
  );
  gauge('fencepost_has_leader', '1 while this node leads or knows who does.', () =>
    Number(leaderOf(raft) !== undefined),
  );
  gauge('fencepost_term', 'The Raft term; grows with every election.', () => raft.hard.term);
  gauge('fencepost_last_index', 'Index of the last entry of the log.', () => lastIndex(raft));
  gauge('fencepost_durable_index', 'Index up to which the log is synced here.', () => stableIndex(raft));
  gauge('fencepost_commit_index', 'Index up to which this log is known to be committed.', () => commitIndex(raft));
  gauge('fencepost_applied_index', 'Index up to which the log is applied here.', () => context.applied);
  gauge('fencepost_apply_lag_entries', 'Entries that a leader called committed and that are not applied here.', () =>
    applyLag(context, announced()),
  );
  gaugeBy('member', 'fencepost_member_lag_entries', 'At the leader: entries that a member has not acknowledged.', () =>
    memberLags(context),
  );
  gauge('fencepost_leases', 'Leases that are held.', () => context.lease.leases.size);
  gauge('fencepost_waiters', 'Requests that wait in a queue.', () => waiters(context));
  gauge('fencepost_memory_used_bytes', 'Estimated heap of the leases and waiters.', () => context.lease.footprint);
  gauge(
    'fencepost_memory_quota_bytes',
    'The smallest memory quota among the members.',
    () => context.memoryQuota.bytes,
  );
  gauge('fencepost_heap_used_bytes', 'Heap in use, garbage included.', () => getHeapStatistics().used_heap_size);
  gauge(
    'fencepost_heap_limit_bytes',
    'The heap size at which the process ends.',
    () => getHeapStatistics().heap_size_limit,
  );
  gauge(
    'fencepost_revision_headroom_seconds',
    'How far the wall clock is ahead of the last revision; below 0, forming anew needs a floor.',
    () => revisionHeadroomUs(context) / 1_000_000,
  );
}

/** While a member is replaced, two directories have its name: the greater lag is shown. */
function memberLags({ raft }: Readonly<Context>): Map<string, number> {
  const lags = new Map<string, number>();
  for (const { member, match } of followers(raft))
    lags.set(member.node, Math.max(lags.get(member.node) ?? 0, lastIndex(raft) - match));
  return lags;
}

/** By principal, because they are far fewer than the queues. */
function waiters({ lease }: Readonly<Context>): number {
  let sum = 0;
  for (const counted of lease.counts.principals.values()) sum += counted.waiters;
  return sum;
}
