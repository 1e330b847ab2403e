/** The workload `failover`: the time from `kill -9` of the leader to the next grant, for a client of a follower. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';

/** @param {import('../session.js').Session} session */
export async function failover(session) {
  const { size, systems, results } = session;
  const subjects = [];
  for (const system of [...systems.builds, ...systems.peers.filter(({ name }) => name !== 'redis')]) {
    const cluster = await system.start();
    cluster.pause();
    subjects.push({ name: system.name, driver: system.driver, cluster });
  }
  await session.alternate(subjects, async ({ name, driver, cluster }, run) => {
    await cluster.resume();
    const leader = await cluster.leader();
    // Each run has a new client, because the calls that were lost with the last leader may still be pending.
    const load = new Load(driver);
    try {
      await load.connect(cluster.servers.find((server) => server !== leader) ?? leader);
      await load.run('closedLoop', { inFlight: 4, count: size.loneWarmUp / 20 });
      await sleep(size.settleMs);
      if ((await cluster.leader()) !== leader) throw new Error('the leader changed before the kill');
      const ms = await load.run('failover', { leaderPid: Number(leader.child.pid) });
      results.add({ table: 'failover', load: 'kill -9', system: name }, run, { ms });
    } finally {
      await load.kill();
      await leader.restart();
      await cluster.leader();
      cluster.pause();
    }
  });
}
