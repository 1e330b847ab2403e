/** The rows of the workload `jobs`: lock an order, read and write it in one transaction, and unlock it. */
import { cpuMeter } from '../usage.js';

/**
 * Returns the measurements of one system. Go also measures its lock with etcd's check, and the advisory lock.
 * @param {import('../systems/cluster.js').System} system
 * @param {import('../systems/orders.js').Orders} orders
 * @returns {Promise<import('./steady.js').Measurement[]>}
 */
export async function jobsOf({ name, driver }, orders) {
  if (![undefined, 'go', 'etcd'].includes(driver.recipe)) return [];
  const { url, pids, total } = await orders.create(name);
  return [1, 16].flatMap((inFlight) =>
    (name === 'go' ? [name, 'go-column', 'advisory'] : [name]).map((system) => ({
      table: 'jobs',
      load: `1 × ${inFlight}`,
      system,
      async measure(rig, windowMs) {
        const load = { inFlight, database: url, variant: system };
        // The cluster and the database's connections have been idle.
        await rig.load.run('closedLoop', { ...load, ms: windowMs / 10 });
        const before = await total();
        const [backends, cpu] = [(await pids()).map(cpuMeter), rig.cpuMeter()];
        const { cycles, ms } = await rig.load.run('closedLoop', { ...load, ms: windowMs });
        const database = backends.reduce((sum, used) => sum + (used() || 0), 0) / cycles;
        const figures = { 'jobs/s': (cycles / ms) * 1_000, 'database µs': database, ...cpu(cycles) };
        const committed = (await total()) - before;
        if (committed !== cycles) throw new Error(`${cycles} jobs have committed ${committed} updates`);
        return figures;
      },
    })),
  );
}
