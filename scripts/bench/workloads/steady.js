/** The workloads `cycles`, `open-loop` and `contended`. They share their clusters, because the warm-up is long. */
import { format } from '../results.js';
import { Rig, WIDE } from '../rig.js';

/** Every system sustains this rate, so the open loop shows stalls and not overload. */
const OPEN_LOOP_PER_SECOND = 500;
const CONTENDERS = 16;

/** @param {import('../session.js').Session} session */
export async function steady(session) {
  const { options, size, systems, results } = session;
  const has = (/** @type {string} */ workload) => options.workloads.includes(workload);
  const levels = has('cycles') ? options.inFlight : [];
  const unaryLevels = levels.filter((inFlight) => inFlight === 1 || inFlight === WIDE);
  const hasSmallBatches = has('open-loop') || has('contended');
  const wide = hasSmallBatches || levels.some((inFlight) => inFlight > 1) ? size.wideWarmUp : 0;
  const lone = hasSmallBatches || levels.includes(1) ? size.loneWarmUp : 0;

  /** @type {Rig[]} */
  const rigs = [];
  for (const system of [...systems.builds, ...systems.peers, ...(unaryLevels.length > 0 ? systems.unary : [])]) {
    await session.attempt(`${system.name}, warm-up`, async () => {
      const rig = new Rig(system, await system.start());
      await rig.turn(async () => {
        await rig.warmUp({ wide, lone });
        if (has('contended') && system.name !== 'unary') {
          await rig.load.run('closedLoop', { inFlight: CONTENDERS, count: Math.ceil(lone / 10), contended: true });
        }
      });
      // V8 discards compiled code at the first election, and when the first finished request is evicted.
      await rig.turn(() => rig.warmUp({ wide }));
      rigs.push(rig);
    });
  }

  await session.alternate(rigs, (rig, run) =>
    rig.turn(async () => {
      const system = rig.name;
      for (const inFlight of system === 'unary' ? unaryLevels : levels) {
        // Most aims refer to this load, and a longer window averages over more garbage collections.
        const figures = await rig.closedLoop({ inFlight, ms: size.windowMs * (inFlight === WIDE ? 2 : 1) });
        results.add({ table: 'cycles', load: `${format(inFlight)} in flight`, system }, run, figures);
      }
      if (system === 'unary') return;
      if (has('contended')) {
        const figures = await rig.closedLoop({ inFlight: CONTENDERS, ms: size.windowMs, contended: true });
        results.add({ table: 'contended', load: `${CONTENDERS} on one domain`, system }, run, figures);
      }
      if (has('open-loop')) {
        const cpu = rig.cpuMeter();
        const load = { perSecond: OPEN_LOOP_PER_SECOND, ms: size.windowMs };
        const { cycles, p50, p99, max } = await rig.load.run('openLoop', load);
        const figures = { 'p99 ms': p99, 'p50 ms': p50, 'max ms': max, ...cpu(cycles) };
        results.add({ table: 'open-loop', load: `${OPEN_LOOP_PER_SECOND} cycles/s`, system }, run, figures);
      }
    }),
  );
}
