/** The workloads `jobs`, `cycles`, `open-loop` and `contended`. They share clusters, because the warm-up is long. */
import { cleanUp } from '../processes.js';
import { format } from '../results.js';
import { Rig } from '../rig.js';
import { SETTINGS } from '../setting.js';
import { orSkip } from '../systems/index.js';
import { startOrders } from '../systems/orders.js';
import { jobsOf } from './jobs.js';

/** @typedef {import('../session.js').Session} Session */

/**
 * One row of a table.
 * @typedef {object} Measurement
 * @property {string} table
 * @property {string} load
 * @property {string} [system] the name in the table, if it is not that of the rig
 * @property {number} [clients]
 * @property {(rig: Rig, ms: number) => Promise<import('../results.js').Figures>} measure
 */

/** Every system sustains this rate, so the open loop shows stalls and not overload. */
const OPEN_LOOP_PER_SECOND = 500;
const CONTENDERS = 16;

/** @type {Measurement} */
const CONTENDED = {
  table: 'contended',
  load: `${CONTENDERS} × 1`,
  clients: CONTENDERS,
  measure: (rig, ms) => rig.closedLoop({ inFlight: 1, ms, contended: true }),
};

/** @type {Measurement} */
const OPEN_LOOP = {
  table: 'open-loop',
  load: `${OPEN_LOOP_PER_SECOND} cycles/s`,
  async measure(rig, ms) {
    // The connection is new, so a short loop runs unmeasured first.
    await rig.load.run('openLoop', { perSecond: OPEN_LOOP_PER_SECOND, ms: ms / 10 });
    const cpu = rig.cpuMeter();
    const { cycles, p50, p99, max } = await rig.load.run('openLoop', { perSecond: OPEN_LOOP_PER_SECOND, ms });
    return { 'p99 ms': p99, 'p50 ms': p50, 'max ms': max, ...cpu(cycles) };
  },
};

/** @param {Session} session */
export async function steady(session) {
  for (const name of session.systems.settings) {
    const setting = await SETTINGS[name].open();
    const hasJobs = session.options.workloads.includes('jobs');
    const orders = hasJobs ? await orSkip('jobs', () => startOrders(setting)) : undefined;
    await compare(session, setting, SETTINGS[name].suffix, orders).finally(() => orders?.stop());
    await cleanUp();
  }
}

/**
 * Every system has a cluster of its own and the same warm-up: a fixed number of cycles, and then each of its loads for
 * a fixed time.
 * @param {Session} session
 * @param {import('../setting.js').Setting} setting
 * @param {string} suffix
 * @param {import('../systems/orders.js').Orders | undefined} orders
 */
async function compare(session, setting, suffix, orders) {
  const { options, size, systems, results } = session;
  /** @type {Measurement[]} */
  const cycles = options.loads.map(({ clients, inFlight }) => ({
    table: 'cycles',
    load: `${format(clients)} × ${format(inFlight)}`,
    clients,
    measure: (rig, ms) => rig.closedLoop({ inFlight, ms }),
  }));
  const all = [...cycles, CONTENDED, OPEN_LOOP].filter(({ table }) => options.workloads.includes(table));

  /** @type {{ name: string, rig: Rig, measurements: Measurement[] }[]} */
  const subjects = [];
  for (const system of [...systems.builds, ...systems.clients, ...systems.peers]) {
    const measurements = [...(orders ? await jobsOf(system, orders) : []), ...all]
      .filter((it) => it !== OPEN_LOOP || !systems.clients.includes(system))
      .filter((it) => it !== CONTENDED || system.driver.recipe !== 'unary');
    if (measurements.length === 0) continue;
    await session.attempt(`${system.name}, warm-up`, async () => {
      const rig = new Rig(system, await system.start({ setting }));
      await rig.turn(() => rig.warmUp(size.wideWarmUp));
      // This turn follows a pause, because V8 discards compiled code at the first election.
      await rig.turn(async () => {
        for (const { clients, measure } of measurements)
          await rig.connected(() => measure(rig, size.loadWarmUpMs), clients);
      });
      subjects.push({ name: system.name, rig, measurements });
    });
  }

  await session.alternate(subjects, ({ name, rig, measurements }, run) =>
    rig.turn(async () => {
      for (const { table, load, system = name, clients, measure } of measurements) {
        const figures = await rig.connected(() => measure(rig, size.windowMs), clients);
        results.add({ table: table + suffix, load, system }, run, figures);
      }
    }),
  );
}
