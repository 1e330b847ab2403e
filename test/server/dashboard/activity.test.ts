/** The samples that a node records for the dashboard's charts. */
import { Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import { ActivityRecorder, ChangeCounts, percentiles } from '../../../src/server/monitoring/dashboard/activity.js';
import type { Log } from '../../../src/server/log/log.js';
import { createCallMeter } from '../../../src/server/monitoring/metrics/calls.js';
import { SECONDS } from '../../../src/server/monitoring/metrics/histogram.js';

/** Returns the cumulative buckets of durations in milliseconds. */
function buckets(...ms: number[]): number[] {
  return [...SECONDS, Infinity].map((bound) => ms.filter((each) => each <= bound * 1_000).length);
}

it('estimates percentiles from the observations of one interval', () => {
  expect(percentiles(buckets(900), buckets(900))).toBeUndefined();
  expect(percentiles(buckets(900), buckets(900, 6, 7))).toEqual({ p50: 7.5, p99: 9.95 });
  expect(percentiles(buckets(), buckets(0.1, 60_000))).toEqual({ p50: 0.5, p99: 5_000 });
});

it('samples the calls that change leases, without the time of long polls', async () => {
  const registry = new Registry();
  const meter = createCallMeter(registry, { debugging: false } as Log);
  const changes = new ChangeCounts();
  const recorder = new ActivityRecorder(registry, changes);
  const [acquire, list] = [meter.method('Acquire', 'unary'), meter.method('List', 'unary')];
  acquire.ended(undefined);
  await recorder.sample();
  changes.lost += 2;
  acquire.took(7, false);
  acquire.took(4_000, true);
  list.took(4_000, false);
  for (const method of [acquire, list, meter.operation('withdraw')]) method.ended(undefined);
  meter.operation('acquire').ended({ reason: 'OVERLOADED', message: '' });
  await recorder.sample();
  expect((await recorder.report()).samples).toMatchObject([
    {
      changes: { granted: 0, released: 0, lost: 2 },
      calls: { acquire: 2, renew: 0, release: 1, failed: 1 },
      call: { p50: 7.5, p99: 9.95 },
      commit: undefined,
    },
  ]);
  for (let more = 0; more < 200; more++) await recorder.sample();
  expect((await recorder.report()).samples).toHaveLength(150);
});
