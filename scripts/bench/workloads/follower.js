/** The workload `follower`: the latency of a lone call on the network, while one of two followers lags. */
import { delayed } from '../network.js';
import { Rig } from '../rig.js';
import { portOf, SETTINGS } from '../setting.js';

const DISTANT_MS = 50;
const STALL_MS = 100;

/**
 * Each condition returns the function that ends it.
 * @type {Record<string, (follower: import('../systems/cluster.js').Server) => Promise<() => unknown>>}
 */
const CONDITIONS = {
  healthy: async () => () => {},
  async [`${DISTANT_MS} ms away`]({ peerAddress = '' }) {
    await delayed(portOf(peerAddress), DISTANT_MS);
    return () => delayed(portOf(peerAddress));
  },
  async [`stalls for ${STALL_MS} of ${2 * STALL_MS} ms`]({ child }) {
    let turns = 0;
    const timer = setInterval(() => child.kill(turns++ % 2 === 0 ? 'SIGSTOP' : 'SIGCONT'), STALL_MS);
    return () => (clearInterval(timer), child.kill('SIGCONT'));
  },
};

/** @param {import('../session.js').Session} session */
export async function follower(session) {
  const { size, systems, results } = session;
  if (!systems.settings.includes('network')) return;
  const setting = await SETTINGS.network.open();
  const rigs = [];
  for (const build of systems.builds) {
    const rig = new Rig(build, await build.start({ setting }));
    await rig.connected(() => rig.load.run('closedLoop', { inFlight: 8, count: size.loneWarmUp }));
    rigs.push(rig);
  }
  await session.alternate(rigs, async (rig, run) => {
    const leader = await rig.cluster.leader();
    // The leader sends to its followers in a fixed order, so each has its turns.
    const lagging = rig.cluster.servers.filter((server) => server !== leader)[run % 2];
    if (lagging === undefined) throw new Error('the cluster has fewer than two followers');
    for (const [load, begin] of Object.entries(CONDITIONS)) {
      await rig.connected(async () => {
        const end = await begin(lagging);
        const figures = await rig.closedLoop({ inFlight: 1, ms: size.windowMs }).finally(end);
        results.add({ table: 'follower', load, system: rig.name }, run, figures);
      });
    }
  });
}
