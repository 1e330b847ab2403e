/** The workload `growth`: how the cost grows with members, waiters and leases. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { format } from '../results.js';
import { Rig, WIDE } from '../rig.js';
import { fill } from './fill.js';

/** @typedef {import('../session.js').Session} Session */
/** @typedef {import('../systems/fencepost.js').Fencepost} Fencepost */

const MAX_RUNS = 3;
const MEMORY_REPORT = new URL('memory-report.js', import.meta.url).href;

/**
 * Measures only the first build, because each table compares that build with itself.
 * @param {Session} session
 */
export async function growth(session) {
  const [build] = session.systems.builds;
  if (build === undefined) return;
  await byMembers(session, build);
  const rig = await warmRig(session, build, 3);
  await rig.connected(() => byWaiters(session, rig));
  await rig.stop();
  await byLeases(session, build);
}

/**
 * The warm-up is shorter than that of `cycles`, so the figures of the two workloads are not comparable.
 * @param {Session} session
 * @param {Fencepost} build
 * @param {number} members
 */
async function warmRig({ size }, build, members) {
  const rig = new Rig(build, await build.start({ members }));
  await rig.warmUp(size.wideWarmUp / 4);
  return rig;
}

/**
 * @param {Session} session
 * @param {Fencepost} build
 */
async function byMembers(session, build) {
  const subjects = [];
  for (const members of session.size.growth.members) {
    subjects.push({ name: `${members} members`, rig: await warmRig(session, build, members) });
  }
  await session.alternate(
    subjects,
    async ({ name, rig }, run) => {
      const figures = await rig.connected(() => rig.closedLoop({ inFlight: WIDE, ms: session.size.windowMs }));
      session.results.add({ table: 'growth with members', load: name, system: build.name }, run, figures);
    },
    MAX_RUNS,
  );
  for (const { rig } of subjects) await rig.stop();
}

/**
 * @param {Session} session
 * @param {Rig} rig
 */
async function byWaiters(session, rig) {
  const { size, results } = session;
  await rig.load.run('closedLoop', { inFlight: 10, count: size.loneWarmUp / 2, contended: true });
  await session.alternate(
    size.growth.waiters.map((inFlight) => ({ name: `${format(inFlight)} on one domain`, inFlight })),
    async ({ name, inFlight }, run) => {
      const figures = await rig.closedLoop({ inFlight, ms: size.windowMs, contended: true });
      results.add({ table: 'growth with waiters', load: name, system: rig.name }, run, figures);
    },
    MAX_RUNS,
  );
}

/**
 * Measures the second of two equal fills on a single node, because the first one also fills the bounded buffers.
 * @param {Session} session
 * @param {Fencepost} build
 */
async function byLeases({ size, results }, build) {
  const { leases } = size.growth;
  const cluster = await build.start({ members: 1, nodeFlags: ['--expose-gc', '--import', MEMORY_REPORT] });
  const { child } = await cluster.leader();
  const memoryAfterFill = async (/** @type {number} */ from) => {
    await fill(build, cluster, from, from + leases);
    // The last grants reach a snapshot within two seconds.
    await sleep(2 * size.settleMs);
    child.send('memory');
    const [usage] = await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
    return /** @type {NodeJS.MemoryUsage} */ (usage);
  };
  const before = await memoryAfterFill(0);
  const after = await memoryAfterFill(leases);
  const load = `${format(leases)} to ${format(2 * leases)} leases`;
  results.add({ table: 'growth with leases', load, system: build.name }, 0, {
    'live bytes per lease': (after.heapUsed + after.external - before.heapUsed - before.external) / leases,
    'RSS bytes per lease': (after.rss - before.rss) / leases,
  });
}
