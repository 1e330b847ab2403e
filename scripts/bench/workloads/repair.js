/** The workload `lost-disk` times the repair of a wiped node while a client holds all leases. It measures only the first build. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { format } from '../results.js';
import { metricOf, repairWiped } from '../operators/fencepost.js';

const CYCLES_PER_SECOND = 500;
/** The holder must renew the leases while it still acquires the others. */
const HELD_TTL_MS = 60_000;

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
      .then(() => repairWiped(victim))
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
