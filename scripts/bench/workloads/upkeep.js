/** The last part of the workload `bulk`: what a backup, a repair and a scrub cost the clients of a large cluster. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { metricOf, repairWiped, UPKEEP_LIMIT_MS } from '../operators/fencepost.js';
import { stopProcess } from '../processes.js';
import { format } from '../results.js';

/** @typedef {import('../systems/cluster.js').Server} Server */

const CYCLES_PER_SECOND = 500;
const RENEWED = { leases: 1_000, ttlMs: 10_000 };
/** A scrape costs the node more than a call. */
const SCRAPE_MS = 500;

/**
 * @param {import('../session.js').Session} session
 * @param {import('../operators/fencepost.js').FencepostOperator} operator
 * @param {number} leases the number that its cluster has
 */
export async function upkeep(session, { name, cluster, driver, command, restart }, leases) {
  const { size, results } = session;
  const [holder, caller] = [new Load(driver), new Load(driver)];
  for (const load of [holder, caller]) await load.connect(cluster.servers);
  await holder.run('hold', { from: leases, to: leases + RENEWED.leases, ttlMs: RENEWED.ttlMs });
  const term = async () => metricOf(await cluster.leader(), 'fencepost_term');

  /** @param {string} load @param {() => Promise<unknown>} work */
  const measure = (load, work) =>
    session.attempt(load, async () => {
      const [termBefore, lostBefore, start] = [await term(), await holder.run('countLost'), performance.now()];
      const calling = caller.run('openLoop', { perSecond: CYCLES_PER_SECOND });
      const working = work().finally(() => caller.run('stopOpenLoop'));
      const [{ p99, max }] = await Promise.all([calling, working]);
      const s = (performance.now() - start) / 1_000;
      const [elections, lost] = [(await term()) - termBefore, (await holder.run('countLost')) - lostBefore];
      const figures = { 'leases lost': lost, elections, s, 'p99 ms': p99, 'max ms': max };
      results.add({ table: `upkeep, ${format(leases)} leases`, load, system: name }, 0, figures);
    });

  await measure('nothing', () => sleep(5 * size.windowMs));
  const leader = await cluster.leader();
  await measure('backup from the leader', () => command(['snapshot', 'save', join(cluster.home, 'backup')], [leader]));
  const repaired = await followerOf(cluster);
  await measure('repair of a wiped follower', () => repairWiped(repaired));
  // The next scrub is up to half an hour away, unless the node has just started. The repaired node's first scrub found an empty store.
  await stopProcess(repaired.child);
  await restart(repaired);
  await cluster.withClient(async (client) => {
    const statuses = await client.status();
    const own = statuses.find(({ endpoint }) => endpoint === repaired.address);
    if (own?.type !== 'answered') throw new Error('the repaired node does not respond');
    await client.transferLeadership(own.status.node);
  });
  const scrubs = await metricOf(repaired, 'fencepost_scrubs_total');
  await measure('scrub of the leader', () => untilAbove(repaired, 'fencepost_scrubs_total', scrubs));
  await measure('rewrite of a follower', async () => rewrite(await followerOf(cluster)));
  await measure('rewrite of the leader', async () => rewrite(await cluster.leader()));
}

/** @param {import('../systems/cluster.js').Cluster} cluster */
export async function followerOf(cluster) {
  const leader = await cluster.leader();
  const follower = cluster.servers.find((server) => server !== leader);
  if (follower === undefined) throw new Error('the cluster has no follower');
  return follower;
}

/**
 * Deletes a file of a running node, and waits until the node has written its data again.
 * @param {Server} server
 */
async function rewrite(server) {
  if (server.dataDir === undefined) throw new Error('the node has no data directory');
  const series = 'fencepost_recent_repairs{cause="damaged"}';
  const before = await metricOf(server, series);
  rmSync(join(server.dataDir, 'IDENTITY'));
  await untilAbove(server, series, before);
}

/**
 * @param {Server} server
 * @param {string} series
 * @param {number} value
 */
async function untilAbove(server, series, value) {
  const end = performance.now() + UPKEEP_LIMIT_MS;
  while ((await metricOf(server, series)) <= value) {
    if (performance.now() > end) throw new Error(`${series} of ${server.address} stayed at ${value}`);
    await sleep(SCRAPE_MS);
  }
}
