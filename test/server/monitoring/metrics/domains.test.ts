import { Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import type { HistoryGap, TenureView } from '../../../../src/base/history.js';
import type { Domain } from '../../../../src/base/ids.js';
import { type LastUse, lastUse } from '../../../../src/server/history/last-use.js';
import { addDomainGauges } from '../../../../src/server/monitoring/metrics/domains.js';
import { createMeter } from '../../../../src/server/monitoring/metrics/meter.js';
import { MonitoredDomains } from '../../../../src/server/monitoring/monitored-domains.js';
import { acquireOf, granted, refOf, release } from '../../../core/replica/helpers.js';
import { scene, TTL_MS, wait } from '../../../core/replica/waiters/kit.js';
import { START_UNIX_MS } from '../../../support/memory-cluster.js';
import { samplesOf } from '../../../support/samples.js';

const between = (recordedUnixMs: number, notAfterUnixMs = recordedUnixMs) => ({ recordedUnixMs, notAfterUnixMs });
const UNKNOWN: LastUse = { grant: between(0, Infinity), end: between(0, Infinity) };

/** Monitors `d` on a follower. */
async function monitored(setting = 'd every=1h30m') {
  const gauges = new Map<string, MonitoredDomains>();
  const made = await scene({
    meter: (name) => createMeter(new Registry(), (_, applied, command) => gauges.get(name)?.applied(applied, command)),
  });
  const {
    cluster,
    followers: [node],
  } = made;
  const registry = new Registry();
  const world = { ready: true, state: cluster.replica(node).context.lease, recalled: UNKNOWN, skewMs: 0, skippedMs: 0 };
  const monotonicMs = () => cluster.now + world.skippedMs;
  const unixMs = () => START_UNIX_MS + monotonicMs() + world.skewMs;
  const sources = {
    state: () => world.state,
    ready: () => world.ready,
    recall: () => Promise.resolve(world.recalled),
    unixMs,
    monotonicMs,
  };
  const domains = new MonitoredDomains([setting], sources);
  addDomainGauges(registry, domains);
  gauges.set(node, domains);
  const scrape = async () => samplesOf(await registry.metrics());
  /** Returns the seconds since the grant, and of the hold, the vacancy and the wait, rounded down to tens. */
  const after = async (ms: number) => {
    await cluster.run(ms + 200);
    const samples = await scrape();
    return ['since_grant', 'hold_age', 'vacancy', 'oldest_wait'].map(
      (name) => Math.floor((samples[`domain_${name}_seconds{domain="d"}`] ?? NaN) / 10) * 10,
    );
  };
  return { ...made, node, domains, world, unixMs, scrape, after };
}

it('follows a hold and a wait through a leader change', async () => {
  const { cluster, leader, node, after } = await monitored();
  const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: TTL_MS }));
  expect(await after(10_000)).toEqual([10, 10, 0, 0]);
  await wait(cluster, node, 'second');
  expect(await after(10_000)).toEqual([20, 20, 0, 10]);
  cluster.kill(leader);
  expect(await after(3_000)).toEqual([20, 20, 0, 10]);
  await release(cluster, node, refOf(lease));
  expect((await after(0))[1]).toBe(0);
});

it('does not count a withdrawn grant, under which no job has run', async () => {
  const { cluster, leader, after } = await monitored();
  await release(cluster, leader, refOf(await granted(cluster, leader, acquireOf('d'))));
  await after(20_000);
  const call = acquireOf('d');
  await granted(cluster, leader, call);
  await cluster.answered(cluster.call(leader, { type: 'withdraw', domain: call.domain, requestId: call.requestId }));
  expect(await after(10_000)).toEqual([30, 0, 30, 0]);
});

it.for([{ slots: 2 }, { shared: true } as const])('counts the leases of %o towards their name', async (terms) => {
  const { cluster, leader, after } = await monitored();
  await granted(cluster, leader, acquireOf('d', { ttlMs: 30_000, ...terms }));
  await after(10_000);
  await granted(cluster, leader, acquireOf('d', { ttlMs: 30_000, ...terms }));
  expect(await after(10_000)).toEqual([10, 20, 0, 0]);
  expect(await after(33_000)).toEqual([40, 0, 10, 0]);
});

it('forgets what it saw at a snapshot, and asks the history until it has the rest', async () => {
  const { cluster, leader, world, unixMs, after } = await monitored();
  await release(cluster, leader, refOf(await granted(cluster, leader, acquireOf('d'))));
  expect(await after(50_000)).toEqual([50, 0, 50, 0]);
  world.state = { ...world.state };
  expect(await after(0)).toEqual([0, 0, 0, 0]);
  expect(await after(0)).toEqual([0, 0, 0, 0]);
  world.recalled = { grant: between(unixMs() - 20_000), end: between(unixMs() - 10_000) };
  await after(300_000);
  expect(await after(0)).toEqual([320, 0, 310, 0]);
});

it.for([
  { runHoursAgo: 1, gapHoursAgo: 0, verdict: 'met' },
  { runHoursAgo: 3, gapHoursAgo: 1, verdict: 'unknown' },
  { runHoursAgo: 3, gapHoursAgo: 2, verdict: 'exceeded' },
])('never counts a gap as a run: %o', async ({ runHoursAgo, gapHoursAgo, verdict }) => {
  const { cluster, leader, domains, world, unixMs, scrape, after } = await monitored();
  const last = between(unixMs() - runHoursAgo * 3_600_000, unixMs() - gapHoursAgo * 3_600_000);
  world.recalled = { grant: last, end: last };
  expect(domains.checks()).toMatchObject([{ verdict: 'pending' }]);
  await after(0);
  expect(domains.checks()).toMatchObject([{ domain: 'd', limit: 'every', verdict }]);
  expect((await scrape())['domain_last_run_unknown{domain="d"}']).toBe(Number(verdict === 'unknown'));
  await granted(cluster, leader, acquireOf('d'));
  await after(0);
  expect(domains.checks()).toMatchObject([{ verdict: 'met' }]);
});

const HOUR_MS = 3_600_000;

it.for(['every', 'hold', 'vacancy'])('never lets a time in the future silence the limit %s', async (limit) => {
  const { cluster, leader, domains, world, after } = await monitored(`d ${limit}=25h`);
  const verdictAfter = (hours: number) => {
    world.skippedMs += hours * HOUR_MS;
    return domains.checks()[0]?.verdict;
  };
  const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: TTL_MS }));
  if (limit === 'vacancy') await release(cluster, leader, refOf(lease));
  await after(0);
  expect(verdictAfter(0)).toBe('met');
  // The clock that dated the entries was fast, and is now corrected.
  world.skewMs = -30 * HOUR_MS;
  expect(verdictAfter(0)).toBe('unknown');
  expect(verdictAfter(26)).toBe('exceeded');
  // The logged time has passed by now, and looks recent.
  expect(verdictAfter(5)).toBe('exceeded');
});

it('trusts a clock that is seconds ahead, and the next grant after a wrong one', async () => {
  const { cluster, leader, domains, world, after } = await monitored();
  await release(cluster, leader, refOf(await granted(cluster, leader, acquireOf('d'))));
  world.skewMs = -5_000;
  await after(0);
  expect(domains.checks()).toMatchObject([{ verdict: 'met' }]);
  world.skewMs = -30 * HOUR_MS;
  expect(domains.checks()).toMatchObject([{ verdict: 'unknown' }]);
  // This node's own clock was the wrong one. Its correction is no missed run.
  world.skewMs = 0;
  expect(domains.checks()).toMatchObject([{ verdict: 'unknown' }]);
  await granted(cluster, leader, acquireOf('d'));
  await after(0);
  expect(domains.checks()).toMatchObject([{ verdict: 'met' }]);
});

it('reports only the limits while the node may be stale', async () => {
  const { world, scrape } = await monitored();
  world.ready = false;
  expect(await scrape()).toEqual({ 'domain_limit_seconds{domain="d",limit="every"}': 5_400 });
});

const held = (domain: string, grantedAtUnixMs: number, endedAtUnixMs: number) => ({
  tenures: [{ domain, grantedAtUnixMs, endedAtUnixMs } as TenureView],
});
const gap = (toUnixMs: number, reason = 'pruned'): { gaps: HistoryGap[] } => ({
  gaps: [{ fromUnixMs: 0, toUnixMs, reason }],
});

it.for([
  ['a lock after an empty page', [{}, held('d', 5, 7)], between(5), between(7)],
  ['slots that overlap', [held('d#0', 2, 9), held('d#1', 5, 6), held('d#1', 3, 4)], between(5), between(9)],
  ['a name whose use a gap may hide', [gap(8), held('d', 2, 3)], between(2, 8), between(3, 8)],
  ['a name that was used before an outage', [gap(8, 'outage'), held('d', 2, 3)], between(2), between(3)],
  ['a name without any record', [{ ...gap(0), nextPageToken: '' }], UNKNOWN.grant, UNKNOWN.end],
] as const)('finds the last use of %s', async ([, pages, grant, end]) => {
  const left = [...pages];
  const page = () =>
    Promise.resolve({
      type: 'getHistory' as const,
      tenures: [],
      gaps: [],
      nextPageToken: 'more',
      ...(left.shift() ?? expect.unreachable()),
    });
  expect(await lastUse({ page }, 'd' as Domain)).toEqual({ grant, end });
});
