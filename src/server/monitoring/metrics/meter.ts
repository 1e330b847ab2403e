/** Counters and histograms for a replica. No label value comes from a client, so the number of series is fixed. */
import type { Registry } from '@prometheus-io/client';
import type { Meter } from '../../../core/replica/metrics.js';
import { addHistogram } from './histogram.js';
import { scraped } from '../../log/scraped.js';

/** These series start at 0, because `increase()` misses an event that creates its series. */
const END_REASONS = ['expired', 'force_released', 'released', 'withdrawn', 'left_queue'] as const;

/** Creates a meter and registers its metrics. The meter counts in plain numbers, which the registry reads at a scrape. */
export function createMeter(registry: Registry, applied: Meter['applied']): Meter {
  const metrics = scraped(registry);
  const counter = (name: string, help: string) => {
    const total = { count: 0 };
    metrics.counter(name, help, () => total.count);
    return total;
  };
  const histogram = (name: string, help: string) => addHistogram(registry, name, help);

  const fsync = histogram(
    'fencepost_fsync_seconds',
    'Time from submitting a write to the Raft log until the write is synced to disk.',
  );
  const proposals = counter('fencepost_proposals_total', 'Commands that this node appended to the Raft log as leader.');
  const refused = counter(
    'fencepost_proposals_refused_total',
    'Calls that this node rejected as leader because it was overloaded.',
  );
  const commit = histogram(
    'fencepost_commit_seconds',
    'Time from the moment at which the leader appends a command to the Raft log until the leader has applied it.',
  );
  const rounds = counter(
    'fencepost_confirmation_rounds_total',
    "Times that this node confirmed its leadership with a majority (Raft's ReadIndex), in order to serve renewals and reads.",
  );
  const grants = counter('fencepost_grants_total', 'Leases that this node granted as leader.');
  const ends: Record<string, number> = Object.fromEntries(END_REASONS.map((reason) => [reason, 0]));
  metrics.counterBy(
    'reason',
    'fencepost_leases_ended_total',
    'Leases that this node ended as leader. The reasons expired and force_released mean that a holder lost its lease.',
    () => Object.entries(ends),
  );
  const expiry = histogram(
    'fencepost_expiry_delay_seconds',
    "Time from the moment at which a lease is due to expire, by the leader's clock, until the lease has ended.",
  );
  const lifelines = { suspected: 0, pardoned: 0, expired: 0 };
  metrics.counterBy(
    'event',
    'fencepost_lifeline_events_total',
    'Events that this node saw as leader after a holder with a crash grace disconnected: suspected, pardoned or expired.',
    () => Object.entries(lifelines),
  );

  return {
    written: fsync,
    applied,
    proposed: () => {
      proposals.count++;
    },
    rejected: () => {
      refused.count++;
    },
    committed: (ms, { granted, ended }) => {
      commit(ms);
      grants.count += granted.length;
      for (const { reason } of ended) ends[reason] = (ends[reason] ?? 0) + 1;
    },
    expired: expiry,
    lifeline: (event) => {
      lifelines[event]++;
    },
    confirmed: () => {
      rounds.count++;
    },
  };
}
