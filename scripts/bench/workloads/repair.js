/**
 * The workload `lost-disk` times the repair of a wiped node. The workload `scrub` compares the latency of acquires during
 * a scrub with that after it. Both measure only the first build.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { killProcess, removeDirectory, until } from '../processes.js';
import { format } from '../results.js';
import { Rig, WIDE } from '../rig.js';
import { fill } from './fill.js';
import { MILLION_SETUP } from './million.js';

/** @typedef {import('../systems/cluster.js').Server} Server */

const CYCLES_PER_SECOND = 500;
/** The holder must renew the leases while it still acquires the others. */
const HELD_TTL_MS = 60_000;
/** A node begins its first scrub this long after it has loaded its data. */
const FIRST_SCRUB_MS = 20_000;
const SCRUBS = 'fencepost_scrubs_total';
/** The cluster is measured after its scrubs for as many windows as during them, but no more than this. */
const MAX_WINDOWS_AFTER = 15;
/** No repair, start or scrub takes this long unless it hangs. */
const LIMIT_MS = 280_000;

/** @param {import('../session.js').Session} session */
export async function lostDisk(session) {
  const { size, systems, results } = session;
  const [build] = systems.builds;
  if (build === undefined) return;
  const { leases } = size.lostDisk;
  const cluster = await build.start({ monitoring: true, settings: { autoRepair: true } });
  const [holder, caller] = [new Load(build.driver), new Load(build.driver)];
  for (const load of [holder, caller]) await load.connect(cluster.servers);
  await holder.run('hold', { from: 0, to: leases, ttlMs: HELD_TTL_MS });

  /** @param {{ name: string }} role @param {number} run */
  const turn = async ({ name }, run) => {
    const leader = await cluster.leader();
    const victim = name === 'leader' ? leader : cluster.servers.find((server) => server !== leader);
    if (victim === undefined) throw new Error('the cluster has no follower');
    const stop = sleep(size.settleMs)
      .then(() => timeRepair(victim))
      .finally(() => caller.run('stopOpenLoop'));
    const [seconds, { p99, max }] = await Promise.all([stop, caller.run('openLoop', { perSecond: CYCLES_PER_SECOND })]);
    await cluster.untilLevel();
    // The holder learns of a loss only at its next renewal, so the repaired node's own count is checked too.
    const lost = Math.max(await holder.run('countLost'), leases - (await metricOf(victim, 'fencepost_leases')));
    const figures = { 's until a voter': seconds, 'leases lost': lost, 'p99 ms': p99, 'max ms': max };
    results.add({ table: `lost disk, ${format(leases)} leases`, load: name, system: build.name }, run, figures);
  };
  await session.alternate([{ name: 'follower' }, { name: 'leader' }], turn, 3);
}

/**
 * Kills and wipes a node. Returns the seconds from its next start until it is a ready voter.
 * @param {Server} server
 */
async function timeRepair(server) {
  await killProcess(server.child);
  if (server.dataDir === undefined) throw new Error('the node has no data directory');
  removeDirectory(server.dataDir);
  const start = performance.now();
  await server.restart();
  await until('the node to vote again', async () => (await pageOf(server, '/readyz/voter')).ok, LIMIT_MS);
  return (performance.now() - start) / 1_000;
}

/**
 * The pause between two scrubs of a large store is half an hour. So each run restarts all nodes, which then scrub at once.
 * @param {import('../session.js').Session} session
 */
export async function scrub(session) {
  const { size, systems, results } = session;
  const [build] = systems.builds;
  if (build === undefined) return;
  const leases = size.liveLeases.many;
  const cluster = await build.start({ ...MILLION_SETUP, monitoring: true });
  await fill(build, cluster, 0, leases);
  const rig = new Rig(build, cluster);
  const table = `scrub, ${format(leases)} leases`;
  const measure = (ms = 2 * size.windowMs) => rig.load.run('openLoop', { perSecond: CYCLES_PER_SECOND, ms });
  let windows = 0;
  const record = async (/** @type {string} */ load) => {
    const cpu = rig.cpuMeter();
    const { cycles, p50, p99, max } = await measure();
    const figures = { 'p99 ms': p99, 'p50 ms': p50, 'max ms': max, 'nodes µs': cpu(cycles)['nodes µs'] };
    results.add({ table, load, system: build.name }, windows++, figures);
  };

  /** @param {unknown} _ @param {number} run */
  const turn = async (_, run) => {
    const beginsAt = await Promise.all(cluster.servers.map(restartForScrub));
    await rig.connected(async () => {
      await rig.load.run('closedLoop', { inFlight: WIDE, ms: size.loadWarmUpMs });
      await measure(Math.max(...beginsAt) - performance.now());
      const tookMs = beginsAt.map(() => NaN);
      const first = windows;
      while (tookMs.some((ms) => Number.isNaN(ms))) {
        if (performance.now() > Math.max(...beginsAt) + LIMIT_MS) throw new Error('a scrub did not end');
        await (tookMs.every((ms) => Number.isNaN(ms)) ? record('all nodes scrub') : measure());
        for (const [at, server] of cluster.servers.entries()) {
          if (Number.isNaN(tookMs[at]) && (await metricOf(server, SCRUBS)) > 0)
            tookMs[at] = performance.now() - (beginsAt[at] ?? NaN);
        }
      }
      for (let left = Math.min(windows - first, MAX_WINDOWS_AFTER); left > 0; left--) await record('between scrubs');
      const figures = { 'longest s': Math.max(...tookMs) / 1_000, 'shortest s': Math.min(...tookMs) / 1_000 };
      results.add({ table: `duration of a ${table}`, load: 'one node', system: build.name }, run, figures);
    });
  };
  await session.alternate([{ name: 'scrub' }], turn, 1);
}

/**
 * Restarts a node, and returns the reading of `performance.now()` at which its first scrub will begin.
 * @param {Server} server
 */
async function restartForScrub(server) {
  await server.restart();
  // The metric appears when the node has loaded its data.
  await until('the node to load its data', () => metricOf(server, SCRUBS), LIMIT_MS);
  return performance.now() + FIRST_SCRUB_MS;
}

/**
 * Returns the value of a metric that has no labels. Throws if the node does not report it.
 * @param {Server} server
 * @param {string} name
 */
async function metricOf(server, name) {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec((await pageOf(server, '/metrics')).text)?.[1];
  if (value === undefined) throw new Error(`${server.address} does not report ${name}`);
  return Number(value);
}

/**
 * @param {Server} server
 * @param {string} path
 */
async function pageOf({ httpAddress }, path) {
  const response = await fetch(`http://${httpAddress}${path}`, { signal: AbortSignal.timeout(30_000) });
  return { ok: response.ok, text: await response.text() };
}
