/**
 * The workload `renewals`: the cost of keeping many leases alive. It has no peers, because etcd and ZooKeeper renew one
 * session for all locks of a client.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { format } from '../results.js';
import { Rig } from '../rig.js';

/** The client renews each lease about three times per TTL. It does not report its renewals, so they are not counted. */
const RENEWALS_PER_TTL = 3;

/** @param {import('../session.js').Session} session */
export async function renewals(session) {
  const { leases, ttlMs } = session.size.renewals;
  const load = `${format(leases)} leases, TTL ${ttlMs / 1_000} s`;
  await session.alternate(
    session.systems.builds,
    async (build, run) => {
      const rig = new Rig(build, await build.start());
      await rig
        .connected(async () => {
          await rig.load.run('hold', { from: 0, to: leases, ttlMs });
          await sleep(session.size.settleMs);
          const cpu = rig.cpuMeter();
          await sleep(ttlMs);
          const figures = { ...cpu(leases * RENEWALS_PER_TTL), 'leases lost': await rig.load.run('countLost') };
          session.results.add({ table: 'renewals', load, system: build.name }, run, figures);
        })
        .finally(() => rig.stop());
    },
    1,
  );
}
