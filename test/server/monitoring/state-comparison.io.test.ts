/** Monitors on replicas in virtual time. They call each other directly, and the test skips their pauses. */
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import type { Domain, NodeId } from '../../../src/base/ids.js';
import { createLog } from '../../../src/server/log/log.js';
import { StateHasher } from '../../../src/server/monitoring/state-hasher.js';
import { Monitor } from '../../../src/server/monitoring/monitor.js';
import type { Hello } from '../../../src/core/replica/types.js';
import type { PeerMonitor } from '../../../src/server/transport/monitor.js';
import { acquireOf, granted } from '../../core/replica/helpers.js';
import { scene } from '../../core/replica/waiters/kit.js';
import { hashState } from '../../support/hash-state.js';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import { poolOf } from '../../support/pools.js';
import { samplesOf } from '../../support/samples.js';
import { until } from '../../support/until.js';

const LONG = { ttlMs: 3_600_000 };

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

async function monitored(versions: Readonly<Record<string, string>> = {}) {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  let skippedMs = 0;
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  const monitors = new Map<string, Monitor>();
  const made = await scene({
    meter: (name) => {
      const log = createLog('error', {}, { write: () => undefined });
      const view = () => ({ waitingFor: [], stopping: false });
      const monitor = new Monitor('none', poolOf('http'), versions[name] ?? '1.0.0', log, view);
      onTestFinished(() => monitor.close());
      monitors.set(name, monitor);
      return monitor.meter;
    },
  });
  const { cluster } = made;
  const reach = async (node: NodeId) => {
    await nextTurn();
    const { member, running } = cluster.node(node);
    const reporter = monitors.get(node)?.reporter;
    if (running === undefined || reporter === undefined) throw new Error('ECONNREFUSED');
    return { reporter, hello: member as Hello };
  };
  const peers: PeerMonitor = {
    status: ({ node }) => reach(node).then(({ reporter, hello }) => ({ ...reporter.status(), hello })),
    hash: ({ node }, request) =>
      reach(node).then(async ({ reporter, hello }) => ({ ...(await reporter.hash(request)), hello })),
    history: () => expect.unreachable(),
    historyBlock: () => expect.unreachable(),
    reportDivergence: async ({ node }, compared) => {
      (await reach(node)).reporter.diverged(compared);
    },
  };
  /** The nodes that retired. They keep running here. */
  const retired = new Set<string>();
  for (const [name, monitor] of monitors)
    monitor.attach(
      { context: cluster.replica(name).context, dispatch: () => undefined },
      peers,
      () => retired.add(name),
      {
        dataDir: '',
        historyBytes: 0,
        monitoredDomains: [],
      },
    );
  await granted(cluster, made.leader, acquireOf('d', LONG));
  await cluster.run(500);

  const results = async (name: string) => {
    const samples = samplesOf((await monitors.get(name)?.registry.metrics()) ?? '');
    const count = (result: string) => samples[`state_comparisons_total{result="${result}"}`] ?? NaN;
    const { state_mismatch: mismatch, alarms } = samples;
    return { equal: count('equal'), different: count('different'), skipped: count('skipped'), mismatch, alarms };
  };
  const skip = (ms: number): void => {
    skippedMs += ms;
    vi.advanceTimersByTime(5_000);
  };
  /** Skips to the next comparison, and waits until the node `name` has a result for both other members. */
  const round = async (name: string, ms = 300_000, work: () => Promise<void> = () => Promise.resolve()) => {
    const total = async () => {
      const { equal, different, skipped } = await results(name);
      return equal + different + skipped;
    };
    const before = await total();
    skip(ms);
    await until('a comparison', () => work().then(async () => (await total()) >= before + 2), { everyMs: 1 });
    return results(name);
  };
  return {
    ...made,
    results,
    skip,
    round,
    peers,
    retired,
    unchecked: async (name: string) =>
      samplesOf((await monitors.get(name)?.registry.metrics()) ?? '')['state_unchecked_members'],
    alarms: (name: string) => monitors.get(name)?.reporter.status().status.alarms,
  };
}

/** Changes a lease on one member only, as a bug would. */
function setHolder(cluster: MemoryCluster, name: string, holder: string): void {
  const { leases } = cluster.replica(name).context.lease;
  const lease = leases.get('d' as Domain);
  if (lease === undefined) throw new Error('no lease');
  leases.set(lease.domain, { ...lease, holder });
}

it('only the leader compares, and it pauses between comparisons', async () => {
  const { leader, followers, round, results, skip } = await monitored();
  const once = { equal: 2, different: 0, skipped: 0, mismatch: 0, alarms: 0 };
  expect(await round(leader, 30_000)).toEqual(once);
  skip(60_000);
  await delay(400);
  expect(await results(leader)).toEqual(once);
  expect(await results(followers[0])).toEqual({ ...once, equal: 0 });
  expect(await round(leader)).toEqual({ ...once, equal: 4 });
});

it('members that are never at the same index under load are compared without an alarm', async () => {
  const { cluster, leader, followers, round } = await monitored();
  cluster.latency = [3, 9];
  let calls = 0;
  const applied = (name: string) => cluster.replica(name).context.applied;
  // The follower catches up for a moment now and then. The monitors run between turns, so no turn ends in such a moment.
  const load = async (): Promise<void> => {
    do {
      for (let at = 0; at < 3; at++) cluster.call(leader, acquireOf(`load/${calls++}`, LONG));
      await cluster.run(1);
    } while (applied(followers[0]) >= applied(leader));
  };
  for (let turn = 0; turn < 50; turn++) await load();
  expect(await round(leader, 30_000, load)).toEqual({ equal: 2, different: 0, skipped: 0, mismatch: 0, alarms: 0 });
  expect(applied(followers[0])).toBeLessThan(applied(leader));
});

it('the alarm names the minority even if that is the leader, outlasts its leadership, and ends with the difference', async () => {
  const { cluster, leader, followers, round, alarms, retired } = await monitored();
  setHolder(cluster, leader, 'damaged');
  expect(await round(leader)).toMatchObject({ different: 2, mismatch: 1, alarms: 1 });
  const { revision } = cluster.replica(leader).context.lease;
  expect(alarms(leader)).toEqual([expect.stringMatching(`differ at revision ${revision} .*: stop ${leader}, keep`)]);
  expect([...retired]).toEqual([leader]);
  await cluster.answered(cluster.call(leader, { type: 'transferLeadership', to: followers[0] as NodeId }));
  await cluster.run(500);
  expect(await round(leader, 150_000)).toMatchObject({ different: 4, mismatch: 1 });
  setHolder(cluster, leader, 'test');
  expect(await round(leader, 150_000)).toMatchObject({ equal: 2, mismatch: 0, alarms: 0 });
});

it('the alarm lasts while the differing member is down, and ends when it is removed', async () => {
  const { cluster, leader, followers, round, results, skip, alarms, retired } = await monitored();
  const node = followers[0] as NodeId;
  setHolder(cluster, node, 'damaged');
  expect(await round(leader)).toMatchObject({ equal: 1, different: 1, mismatch: 1 });
  expect(alarms(leader)).toEqual([expect.stringContaining(`stop ${node}, keep`)]);
  await until('the report', () => retired.size > 0);
  expect([...retired]).toEqual([node]);
  cluster.kill(node);
  expect(await round(leader)).toMatchObject({ equal: 2, skipped: 1, mismatch: 1 });
  await cluster.answered(
    cluster.call(leader, { type: 'changeMembers', change: { type: 'remove', node }, force: false }),
  );
  skip(0);
  expect(await results(leader)).toMatchObject({ mismatch: 0, alarms: 0 });
});

it('the alarm blames no member if no hash has a majority', async () => {
  const { cluster, leader, followers, round, alarms, retired } = await monitored();
  setHolder(cluster, followers[0], 'damaged');
  cluster.kill(followers[1]);
  await round(leader);
  expect(alarms(leader)).toEqual([expect.stringContaining('no hash has a majority')]);
  expect([...retired]).toEqual([]);
});

it('members of other versions are skipped, whatever their hashes', async () => {
  const { cluster, leader, followers, round, retired, unchecked, alarms } = await monitored({
    n1: '1.0.1',
    n2: '1.0.2',
    n3: '1.0.3',
  });
  setHolder(cluster, followers[0], 'hashed differently');
  expect(await round(leader)).toEqual({ equal: 0, different: 0, skipped: 2, mismatch: 0, alarms: 0 });
  for (let more = 0; more < 4; more++) await round(leader);
  expect([await unchecked(leader), alarms(leader), [...retired]]).toEqual([2, [], []]);
});

it('a running member that is skipped five times in a row raises an alarm until it is compared', async () => {
  const { leader, followers, round, peers, alarms, retired } = await monitored();
  const hash = peers.hash.bind(peers);
  peers.hash = (peer, request) => hash(peer, peer.node === followers[0] ? { ...request, index: 0 } : request);
  for (let skips = 1; skips < 5; skips++) expect(await round(leader)).toMatchObject({ skipped: skips, alarms: 0 });
  await round(leader);
  expect(alarms(leader)).toEqual([expect.stringContaining(`skipped ${followers[0]} (it has applied index`)]);
  peers.hash = hash;
  await round(leader);
  expect([alarms(leader), [...retired]]).toEqual([[], []]);
});

it('a member retires only for its own last hash, and only if a quorum of its voters has another', async () => {
  const { cluster, leader, followers, round, peers, retired } = await monitored();
  await round(leader);
  const { applied: index, lease } = cluster.replica(leader).context;
  const own = { ...cluster.node(leader).member, hash: hashState(lease) };
  const others = followers.map((name) => ({ ...cluster.node(name).member, hash: 'other' }));
  const peer = { node: own.node, peerAddress: '' };
  for (const compared of [
    { index: index - 1, hashes: [own, ...others] },
    { index, hashes: [{ ...own, hash: 'not its own' }, ...others] },
    { index, hashes: [own, ...others.slice(1), ...others.slice(1)] },
    { index, hashes: [own, ...others.map((each) => ({ ...each, directory: own.directory }))] },
  ])
    await expect(peers.reportDivergence(peer, compared)).rejects.toThrow('cannot confirm');
  expect([...retired]).toEqual([]);
  await peers.reportDivergence(peer, { index, hashes: [own, ...others] });
  expect([...retired]).toEqual([leader]);
});

it('a hasher hashes the state of the requested index, one at a time, and rejects an index that it has passed', async () => {
  const { cluster, leader } = await scene();
  await granted(cluster, leader, acquireOf('d', LONG));
  const { context } = cluster.replica(leader);
  const hasher = new StateHasher(context);
  const { applied } = context;
  const expected = { revision: context.lease.revision, hash: hashState(context.lease) };
  const hashing = hasher.hashAt(applied);
  await expect(hasher.hashAt(applied)).rejects.toThrow('already hashing');
  await granted(cluster, leader, acquireOf('later', LONG));
  expect(await hashing).toEqual(expected);
  await expect(hasher.hashAt(applied)).rejects.toThrow(`it has applied index ${applied + 1}`);
});
