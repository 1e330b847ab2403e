/** The workload `cold`: the first calls of a new client to a new cluster, one at a time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rig } from '../rig.js';

/** @param {import('../session.js').Session} session */
export async function cold(session) {
  const { size, systems, results } = session;
  const load = `first ${2 * size.coldCycles} calls`;
  await session.alternate(
    [...systems.builds, ...systems.peers],
    async (system, run) => {
      const rig = new Rig(system, await system.start());
      await rig
        .connected(async () => {
          await sleep(size.settleMs);
          const cpu = rig.cpuMeter();
          const { cycles, first, p50, max } = await rig.load.run('closedLoop', { inFlight: 1, count: size.coldCycles });
          const figures = { 'p50 ms': p50, 'first ms': first, 'max ms': max, ...cpu(cycles) };
          results.add({ table: 'cold', load, system: system.name }, run, figures);
        })
        .finally(() => rig.stop());
    },
    3,
  );
}
