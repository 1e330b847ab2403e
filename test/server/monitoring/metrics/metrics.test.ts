/** Each metric must follow the quantity that it measures. Virtual time lets the tests assert durations. */
import { Registry } from '@prometheus-io/client';
import { describe, expect, it } from 'vitest';
import { addGauges } from '../../../../src/server/monitoring/metrics/gauges.js';
import { createMeter } from '../../../../src/server/monitoring/metrics/meter.js';
import { acquireOf, granted, refOf, release, renew } from '../../../core/replica/helpers.js';
import { scene, wait } from '../../../core/replica/waiters/kit.js';
import type { ClusterSettings } from '../../../support/cluster-node.js';
import { samplesOf } from '../../../support/samples.js';

async function metered(settings: ClusterSettings = {}) {
  const registries = new Map<string, Registry>();
  const made = await scene({
    ...settings,
    meter: (name) => {
      const registry = new Registry();
      registries.set(name, registry);
      return createMeter(registry, () => undefined);
    },
  });
  for (const [name, registry] of registries)
    addGauges(
      registry,
      made.cluster.replica(name).context,
      () => 0,
      () => 0,
    );
  await made.cluster.run(100);
  const scrape = async (name = made.leader) => samplesOf((await registries.get(name)?.metrics()) ?? '');
  /** Returns the growth of each of the leader's samples during `work`. */
  const growth = async (work: () => Promise<unknown>) => {
    const before = await scrape();
    await work();
    return Object.fromEntries(Object.entries(await scrape()).map(([name, now]) => [name, now - (before[name] ?? 0)]));
  };
  return { ...made, scrape, growth };
}

describe('metrics of consensus', () => {
  it('role, leader and term follow an election', async () => {
    const { cluster, leader, followers, scrape } = await metered();
    expect(await scrape()).toMatchObject({
      'role{role="leader"}': 1,
      'role{role="follower"}': 0,
      has_leader: 1,
      term: 1,
    });
    cluster.partition(leader, ...followers);
    await cluster.run(4_000);
    expect(await scrape()).toMatchObject({ 'role{role="leader"}': 0, 'role{role="candidate"}': 1, has_leader: 0 });
    cluster.heal();
    await cluster.run(1_000);
    expect(await scrape()).toMatchObject({ 'role{role="follower"}': 1, has_leader: 1, term: 2 });
    expect(Object.keys(await scrape()).join()).not.toContain('member_lag');
  });

  it('indexes advance in order; fsync measures the disk, and commit the disk and the network', async () => {
    const { cluster, leader, growth } = await metered();
    cluster.diskMs = [20, 20];
    cluster.latency = [30, 30];
    const call = cluster.call(leader, acquireOf('d'));
    expect(await growth(() => cluster.run(10))).toMatchObject({ proposals_total: 1, last_index: 1, durable_index: 0 });
    const synced = await growth(() => cluster.run(20));
    expect(synced).toMatchObject({ durable_index: 1, commit_index: 0, applied_index: 0, fsync_seconds_count: 1 });
    expect(synced['fsync_seconds_sum']).toBeCloseTo(0.02, 3);
    const committed = await growth(() => cluster.answered(call));
    expect(committed).toMatchObject({ commit_index: 1, applied_index: 1, commit_seconds_count: 1 });
    expect(committed['commit_seconds_sum']).toBeCloseTo(0.08, 3);
  });

  it('lag shows a partitioned member until the partition heals', async () => {
    const { cluster, leader, followers, scrape } = await metered();
    const lags = async () => {
      const samples = await scrape();
      return followers.map((name) => samples[`member_lag_entries{member="${name}"}`]);
    };
    cluster.partition(leader, followers[0]);
    for (const domain of ['a', 'b', 'c']) await granted(cluster, leader, acquireOf(domain));
    expect(await lags()).toEqual([3, 0]);
    cluster.heal();
    await cluster.run(500);
    expect(await lags()).toEqual([0, 0]);
  });

  it('a call under overload is counted as proposed or as rejected', async () => {
    const { cluster, leader, growth } = await metered({ options: { maxUncommittedBytes: 4_000 } });
    const calls = Array.from({ length: 60 }, (_, at) => cluster.call(leader, acquireOf(`d/${at}`)));
    const grown = await growth(() => cluster.run(100));
    const refused = calls.filter(({ result }) => result?.type === 'failure').length;
    expect(refused).toBeGreaterThan(0);
    expect(grown).toMatchObject({ proposals_refused_total: refused, proposals_total: 60 - refused });
  });

  it('a renewal counts as a ReadIndex round, not a proposal; a heartbeat counts as neither', async () => {
    const { cluster, leader, growth } = await metered();
    const lease = await granted(cluster, leader, acquireOf('d'));
    expect(await growth(() => cluster.run(500))).toMatchObject({ confirmation_rounds_total: 0, proposals_total: 0 });
    expect(await growth(() => renew(cluster, leader, lease))).toMatchObject({
      confirmation_rounds_total: 1,
      proposals_total: 0,
    });
  });

  it('headroom grows with the clock, and each entry takes a microsecond of it', async () => {
    const { cluster, leader, growth } = await metered();
    await cluster.run(1_005 - (cluster.now % 1_000));
    for (const domain of ['a', 'b', 'c']) cluster.call(leader, acquireOf(domain));
    expect((await growth(() => cluster.run(1_000)))['revision_headroom_seconds']).toBeCloseTo(0.999_997, 7);
  });
});

describe('metrics of leases', () => {
  const ended = (reason: string) => `leases_ended_total{reason="${reason}"}`;

  it('every member shows leases and waiters; only the leader counts grants, including handoffs', async () => {
    const { cluster, leader, followers, scrape } = await metered();
    const series = Object.keys(await scrape());
    const lease = await granted(cluster, leader, acquireOf('d'));
    for (const holder of ['second', 'third']) await wait(cluster, leader, holder);
    expect(await scrape()).toMatchObject({ leases: 1, waiters: 2, grants_total: 1 });
    await cluster.run(20);
    expect(await scrape(followers[0])).toMatchObject({ leases: 1, waiters: 2, grants_total: 0 });
    await release(cluster, leader, lease);
    expect(await scrape()).toMatchObject({ leases: 1, waiters: 1, grants_total: 2, [ended('released')]: 1 });
    expect(Object.keys(await scrape()), 'no series comes with a domain or a holder').toEqual(series);
  });

  it('a force-release is counted under its own reason, not as an expiry', async () => {
    const { cluster, leader, scrape } = await metered();
    const lease = await granted(cluster, leader, acquireOf('d'));
    await cluster.answered(cluster.call(leader, { type: 'forceRelease', ...refOf(lease), note: 'stuck' }));
    expect(await scrape()).toMatchObject({
      leases: 0,
      [ended('force_released')]: 1,
      [ended('expired')]: 0,
      expiry_delay_seconds_count: 0,
    });
  });

  it('the expiry delay is the time to the next tick plus the commit', async () => {
    const { cluster, leader, growth } = await metered();
    await granted(cluster, leader, acquireOf('d'));
    cluster.latency = [100, 100];
    const grown = await growth(() => cluster.run(4_000));
    // The other proposal is the checkpoint at half the TTL.
    expect(grown).toMatchObject({ [ended('expired')]: 1, expiry_delay_seconds_count: 1, proposals_total: 2 });
    expect(grown['expiry_delay_seconds_sum']).toBeGreaterThan(0.2);
    expect(grown['expiry_delay_seconds_sum']).toBeLessThan(0.215);
  });
});
