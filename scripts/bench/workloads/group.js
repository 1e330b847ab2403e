/** The workload `group`: how fast a group settles, how many shards move, and what a settled group costs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { Rig } from '../rig.js';

/** @param {import('../session.js').Session} session */
export async function group(session) {
  await session.alternate(
    // An earlier build may have no groups.
    session.systems.builds.filter(({ name }) => name === 'fencepost'),
    async (build, run) => {
      const rig = new Rig(build, await build.start());
      await rig.warmUp(session.size.loneWarmUp);
      await rig.connected(() => measure(session, rig, run), session.size.group.workers).finally(() => rig.stop());
    },
    3,
  );
}

/**
 * @param {import('../session.js').Session} session
 * @param {Rig} rig
 * @param {number} run
 */
async function measure({ size, results }, rig, run) {
  const { workers, shards, ttlMs } = size.group;
  const settle = (/** @type {number} */ from, /** @type {number} */ to, owned = shards, load = rig.load) =>
    load.run('settleGroup', { from, to, owned, shards, ttlMs });
  /** @type {(load: string, from: number, to: number, fewest: number) => Promise<void>} */
  const change = async (load, from, to, fewest) => {
    const { ms, moves } = await settle(from, to);
    results.add({ table: 'group', load, system: rig.name }, run, { 'settled ms': ms, moves, 'fewest moves': fewest });
  };
  const smallTarget = Math.floor(shards / (workers + 1));

  await change(`${workers} workers start on ${shards} shards`, 0, workers, shards);
  await sleep(size.settleMs);
  // A new worker also watches the roll call for one TTL.
  const fresh = await idleLoad(rig, ttlMs);
  results.add({ table: 'group, new workers', load: `TTL ${ttlMs / 1_000} s`, system: rig.name }, run, fresh);
  const idle = await idleLoad(rig, ttlMs);
  results.add({ table: 'group, idle', load: `TTL ${ttlMs / 1_000} s`, system: rig.name }, run, idle);
  await change('one leaves', 1, workers, shards / workers);
  await change('one joins', 0, workers, shards / workers);

  const victim = new Load(rig.system.driver);
  await victim.connect(rig.cluster.servers, 1);
  await settle(0, 1, smallTarget, victim).finally(() => victim.kill());
  await change('one is killed', 0, workers, smallTarget);

  await settle(0, 0, 0);
  await change('one starts alone', 0, 1, shards);
  await change('a second joins', 0, 2, shards / 2);
  await settle(0, 0, 0);
}

/**
 * @param {Rig} rig
 * @param {number} ms
 */
async function idleLoad(rig, ms) {
  const cpu = rig.cpuMeter();
  await sleep(ms);
  // One percent of a millisecond is 10 µs.
  const used = cpu(10 * ms);
  return { 'nodes, % of a core': used['nodes µs'], 'leader %': used['leader µs'], 'workers %': used['client µs'] };
}
