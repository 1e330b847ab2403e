/** The workload `idle`: the CPU time and the memory of a new cluster without clients. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMeter, residentMB } from '../usage.js';

/** @param {import('../session.js').Session} session */
export async function idle(session) {
  const { size, systems, results } = session;
  /** @type {{ system: string, pids: (number | undefined)[] }[]} */
  const clusters = [];
  for (const system of [...systems.builds, ...systems.peers]) {
    const { servers } = await system.start();
    clusters.push({ system: system.name, pids: servers.map(({ child }) => child.pid) });
  }
  // V8 shrinks the heap about eight seconds after the start, which is not a cost of idling.
  await sleep(12 * size.settleMs);
  // Idle clusters leave the machine almost free, so all are measured in the same window.
  await session.alternate([{ name: 'all systems' }], async (_, run) => {
    const start = performance.now();
    const meters = clusters.map((cluster) => ({ ...cluster, used: cluster.pids.map(cpuMeter) }));
    await sleep(size.windowMs);
    const elapsedUs = (performance.now() - start) * 1_000;
    for (const { system, pids, used } of meters) {
      const usedUs = used.reduce((sum, read) => sum + read(), 0);
      results.add({ table: 'idle', load: 'no calls', system }, run, {
        '% of a core per node': (100 * usedUs) / elapsedUs / pids.length,
        'largest RSS MB': Math.max(...pids.map(residentMB)),
      });
    }
  });
}
