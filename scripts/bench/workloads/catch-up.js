/** The workload `catchup`: the time until a new member of an idle cluster with many leases is a voter. */
import { setTimeout as sleep } from 'node:timers/promises';
import { killProcess } from '../processes.js';
import { format } from '../results.js';
import { cpuMeter } from '../usage.js';
import { fill } from './fill.js';

const NEW_MEMBER = 'n4';

/** @param {import('../session.js').Session} session */
export async function catchUp(session) {
  const { size, systems, results } = session;
  const load = `${format(size.catchUpLeases)} leases`;
  await session.alternate(
    systems.builds,
    async (build, run) => {
      const cluster = await build.start();
      const { server, peerAddress } = await build.startNonMember(cluster, NEW_MEMBER);
      try {
        await fill(build, cluster, 0, size.catchUpLeases);
        await sleep(2 * size.settleMs);
        const leader = await cluster.leader();
        const [leaderCpu, memberCpu] = [cpuMeter(leader.child.pid), cpuMeter(server.child.pid)];
        const start = performance.now();
        await cluster.withClient(async (client) => {
          while (!(await client.changeMembers({ type: 'add', node: NEW_MEMBER, peerAddress })).done) await sleep(20);
          while (!(await client.changeMembers({ type: 'promote', node: NEW_MEMBER })).done) await sleep(20);
        });
        results.add({ table: 'catchup', load, system: build.name }, run, {
          s: (performance.now() - start) / 1_000,
          'leader CPU s': leaderCpu() / 1e6,
          'new member CPU s': memberCpu() / 1e6,
        });
      } finally {
        await killProcess(server.child);
        await cluster.stop();
      }
    },
    1,
  );
}
