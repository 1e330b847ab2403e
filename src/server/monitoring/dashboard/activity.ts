/** Samples the node's metrics for the dashboard's charts, so that a page that was just opened shows the recent past. */
import { performance } from 'node:perf_hooks';
import type { Registry } from '@prometheus-io/client';
import type { Activity, ActivitySample, Percentiles } from '../../dashboard/api/activity-report.js';
import type { Applied } from '../../../core/lease/types.js';
import { SECONDS } from '../metrics/histogram.js';

export const SAMPLE_EVERY_MS = 2_000;
const MAX_SAMPLES = 150;

/** The reads are left out, because the dashboard itself makes most of them. */
const CALLS = new Map<unknown, keyof ActivitySample['calls']>([
  ['Acquire', 'acquire'],
  ['Renew', 'renew'],
  ['Release', 'release'],
  ['Withdraw', 'release'],
]);

type Labels = Readonly<Partial<Record<string, string | number>>>;

/** The totals since the node's start. A histogram is the cumulative count for each bound, and then for +Inf. */
interface Totals extends Pick<ActivitySample, 'changes' | 'calls'> {
  readonly at: number;
  readonly call: readonly number[];
  readonly sync: readonly number[];
  readonly commit: readonly number[];
}

/**
 * Estimates the percentiles of the observations between two readings of a histogram. Like Prometheus, it interpolates
 * within a bucket, and reports the highest bound for anything above it.
 */
export function percentiles(before: readonly number[], after: readonly number[]): Percentiles | undefined {
  const counts = after.map((count, at) => count - (before[at] ?? 0));
  const total = counts.at(-1) ?? 0;
  if (total === 0) return undefined;
  const estimate = (share: number): number => {
    const at = counts.findIndex((count) => count >= share * total);
    const low = SECONDS[at - 1] ?? 0;
    const below = counts[at - 1] ?? 0;
    const within = (share * total - below) / ((counts[at] ?? total) - below);
    return Number(((low + ((SECONDS[at] ?? low) - low) * within) * 1_000).toPrecision(3));
  };
  return { p50: estimate(0.5), p99: estimate(0.99) };
}

/** The samples of the last five minutes. */
export class ActivityRecorder {
  readonly #registry: Registry;
  readonly #changes: ChangeCounts;
  readonly #samples: ActivitySample[] = [];
  #last: Totals | undefined;

  constructor(registry: Registry, changes: ChangeCounts) {
    this.#registry = registry;
    this.#changes = changes;
  }

  /** Ends the current interval. The first call only starts one. */
  async sample(): Promise<void> {
    const now = await this.#totals();
    const last = this.#last;
    this.#last = now;
    if (last === undefined) return;
    this.#samples.push({
      atUnixMs: Date.now(),
      seconds: Math.max(1, Math.round(now.at - last.at)) / 1_000,
      changes: difference(last.changes, now.changes),
      calls: difference(last.calls, now.calls),
      call: percentiles(last.call, now.call),
      sync: percentiles(last.sync, now.sync),
      commit: percentiles(last.commit, now.commit),
    });
    if (this.#samples.length > MAX_SAMPLES) this.#samples.shift();
  }

  async report(): Promise<Activity> {
    const gauge = async (name: string): Promise<number> => (await this.#values(name))[0]?.value ?? 0;
    const [leases, waiters] = [await gauge('fencepost_leases'), await gauge('fencepost_waiters')];
    return { nowUnixMs: Date.now(), leases, waiters, samples: this.#samples };
  }

  async #totals(): Promise<Totals> {
    const calls = { acquire: 0, renew: 0, release: 0, failed: 0 };
    for (const { labels, value } of await this.#values('fencepost_rpc_calls_total')) {
      const kind = CALLS.get(labels['method']);
      if (kind === undefined) continue;
      calls[kind] += value;
      if (labels['result'] !== 'OK' && labels['result'] !== 'CANCELLED') calls.failed += value;
    }
    const { granted, released, lost } = this.#changes;
    return {
      at: performance.now(),
      changes: { granted, released, lost },
      calls,
      call: await this.#buckets('fencepost_rpc_seconds', (of) => CALLS.has(of['method']) && of['may_wait'] === 'false'),
      sync: await this.#buckets('fencepost_fsync_seconds'),
      commit: await this.#buckets('fencepost_commit_seconds'),
    };
  }

  /** Sums the buckets of the series that `include` selects. */
  async #buckets(name: string, include: (labels: Labels) => boolean = () => true): Promise<number[]> {
    const values = (await this.#values(name)).filter(({ labels }) => include(labels));
    return [...SECONDS, '+Inf'].map((bound) =>
      values.reduce((sum, { labels, value }) => (labels['le'] === bound ? sum + value : sum), 0),
    );
  }

  /** The replica's gauges do not exist until the node has joined a cluster. */
  async #values(name: string): Promise<readonly { readonly labels: Labels; readonly value: number }[]> {
    return (await this.#registry.getSingleMetric(name)?.get())?.values ?? [];
  }
}

function difference<Key extends string>(before: Record<Key, number>, after: Record<Key, number>): Record<Key, number> {
  const result = { ...after };
  for (const key in result) result[key] = after[key] - before[key];
  return result;
}

/** Counts the grants and ends that this node applies. The Prometheus counters count them only on the leader. */
export class ChangeCounts {
  granted = 0;
  released = 0;
  lost = 0;

  add({ granted, ended }: Applied): void {
    this.granted += granted.length;
    for (const { reason } of ended) {
      if (reason === 'expired' || reason === 'force_released') this.lost++;
      else this.released++;
    }
  }
}
