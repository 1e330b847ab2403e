/** Counters and histograms for a replica. No label value comes from a client, so the number of series is fixed. */
import { Counter, Histogram, type Registry } from 'prom-client';
import type { Meter } from '../../replica/metrics.js';
import { SECONDS } from './buckets.js';

/** These series start at 0, because `increase()` misses an event that creates its series. */
const END_REASONS = ['expired', 'force_released', 'released', 'withdrawn', 'left_queue'] as const;

/** Creates a meter and registers its metrics. */
export function createMeter(registry: Registry): Meter {
  const registers = [registry];
  const counter = (name: string, help: string, ...labelNames: string[]) =>
    new Counter({ name, help, labelNames, registers });
  const histogram = (name: string, help: string) => new Histogram({ name, help, buckets: SECONDS, registers });

  const fsync = histogram('fencepost_fsync_seconds', 'Time from submitting a log write until it is synced.');
  const proposals = counter('fencepost_proposals_total', 'Commands that this node appended as leader.');
  const refused = counter(
    'fencepost_proposals_refused_total',
    'Calls that this node rejected as an overloaded leader.',
  );
  const commit = histogram('fencepost_commit_seconds', 'Time from appending a command as leader until it is applied.');
  const rounds = counter(
    'fencepost_confirmation_rounds_total',
    'ReadIndex rounds that this node completed as leader, for renewals and reads.',
  );
  const grants = counter('fencepost_grants_total', 'Leases that this node granted as leader.');
  const ends = counter(
    'fencepost_leases_ended_total',
    'Leases that this node ended as leader; expired and force_released are losses.',
    'reason',
  );
  const expiry = histogram('fencepost_expiry_delay_seconds', "Time from a lease's deadline at the leader to its end.");
  for (const reason of END_REASONS) ends.inc({ reason }, 0);

  return {
    written: (ms) => {
      fsync.observe(ms / 1_000);
    },
    proposed: () => {
      proposals.inc();
    },
    rejected: () => {
      refused.inc();
    },
    committed: (ms, { granted, ended }) => {
      commit.observe(ms / 1_000);
      if (granted.length > 0) grants.inc(granted.length);
      for (const { reason } of ended) ends.inc({ reason });
    },
    expired: (lateMs) => {
      expiry.observe(lateMs / 1_000);
    },
    confirmed: () => {
      rounds.inc();
    },
  };
}
