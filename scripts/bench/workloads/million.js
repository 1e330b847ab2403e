/**
 * The workload `million`: cycles on a cluster with many live leases, beside a cluster with few. `million-memory` leaves
 * out the second cluster. It keeps the cycles, because their garbage is part of a node's memory.
 */
import { format } from '../results.js';
import { Rig, WIDE } from '../rig.js';
import { residentMB } from '../usage.js';
import { fill } from './fill.js';

/**
 * The default heap depends on the machine, and 4 GiB give a memory quota for 1.4 million leases. All load comes from
 * one address, which is one principal, and its default quota of a million would leave no room for the cycles.
 */
export const MILLION_SETUP = { nodeFlags: ['--max-old-space-size=4096'], settings: { leasesPerPrincipal: 2_000_000 } };

/**
 * Measures only the first build, because the fill takes minutes.
 * @param {import('../session.js').Session} session
 */
export async function million(session) {
  const { size, systems, results } = session;
  const [build] = systems.builds;
  if (build === undefined) return;
  const subjects = [];
  const { many, few } = size.liveLeases;
  for (const leases of session.options.workloads.includes('million') ? [many, few] : [many]) {
    const cluster = await build.start(MILLION_SETUP);
    await fill(build, cluster, 0, leases);
    const rig = new Rig(build, cluster);
    await rig.warmUp(size.wideWarmUp);
    subjects.unshift({ name: `${format(leases)} leases`, rig });
  }
  // Neither cluster is paused. An election would make the new leader restart a million timers during its turn.
  await session.alternate(subjects, ({ name, rig }, run) =>
    rig.connected(async () => {
      const figures = await rig.closedLoop({ inFlight: WIDE, ms: 2 * size.windowMs });
      const largest = Math.max(...rig.cluster.servers.map(({ child }) => residentMB(child.pid)));
      results.add({ table: 'million', load: name, system: build.name }, run, { ...figures, 'largest RSS MB': largest });
    }),
  );
}
