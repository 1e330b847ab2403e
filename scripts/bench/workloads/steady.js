/** The workloads `jobs`, `cycles`, `quiet`, `open-loop` and `contended`. They share clusters, because the warm-up is long. */
import { setTimeout as sleep } from 'node:timers/promises';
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
 * @property {number} [windows] the length of a turn in windows, if a short turn would have too few cycles
 * @property {(rig: Rig, ms: number) => Promise<import('../results.js').Figures>} measure
 */

/** @typedef {Measurement & { name: string, rig: Rig }} Row */

/** Every system sustains this rate, so the open loop shows stalls and not overload. */
const OPEN_LOOP_PER_SECOND = 500;
const QUIET_PER_SECOND = 5;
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
  windows: 1,
  async measure(rig, ms) {
    // The cluster has been idle, so a short loop runs unmeasured first.
    await rig.load.run('openLoop', { perSecond: OPEN_LOOP_PER_SECOND, ms: ms / 10 });
    const cpu = rig.cpuMeter();
    const { cycles, p50, p99, max } = await rig.load.run('openLoop', { perSecond: OPEN_LOOP_PER_SECOND, ms });
    return { 'p99 ms': p99, 'p50 ms': p50, 'max ms': max, ...cpu(cycles) };
  },
};

/** @type {Measurement} */
const QUIET = {
  table: 'quiet',
  load: `${QUIET_PER_SECOND} cycles/s`,
  windows: 3,
  async measure(rig, ms) {
    const cpu = rig.cpuMeter();
    const startMs = performance.now();
    // The loop ends with its last cycle, but the idle time after that cycle costs CPU time too.
    const [{ p50, p99 }] = await Promise.all([
      rig.load.run('openLoop', { perSecond: QUIET_PER_SECOND, ms }),
      sleep(ms),
    ]);
    const microsecondsPerPercent = 10 * (performance.now() - startMs);
    return { 'nodes, % of a core': cpu(microsecondsPerPercent)['nodes µs'], 'p50 ms': p50, 'p99 ms': p99 };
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
  const { options, size, systems } = session;
  /** @type {Measurement[]} */
  const cycles = options.loads.map(({ clients, inFlight }) => ({
    table: 'cycles',
    load: `${format(clients)} × ${format(inFlight)}`,
    clients,
    measure: (rig, ms) => rig.closedLoop({ inFlight, ms }),
  }));
  const all = [...cycles, CONTENDED, OPEN_LOOP, QUIET].filter(({ table }) => options.workloads.includes(table));

  /** @type {Map<string, Row[]>} */
  const comparisons = new Map();
  for (const system of [...systems.builds, ...systems.clients, ...systems.peers]) {
    const isOtherClient = systems.clients.includes(system);
    const measurements = [...(orders ? await jobsOf(system, orders) : []), ...all]
      .filter((it) => it !== OPEN_LOOP || !isOtherClient)
      .filter((it) => it !== QUIET || !isOtherClient || system.driver.recipe === 'go')
      .filter((it) => it !== CONTENDED || system.driver.recipe !== 'unary');
    if (measurements.length === 0) continue;
    await session.attempt(`${system.name}, warm-up`, async () => {
      const rig = new Rig(system, await system.start({ setting }));
      await rig.warmUp(size.wideWarmUp);
      for (const measurement of measurements) {
        const key = `${measurement.table}, ${measurement.load}`;
        const row = { ...measurement, rig, name: `${key}, ${measurement.system ?? system.name}` };
        comparisons.set(key, [...(comparisons.get(key) ?? []), row]);
      }
    });
  }
  for (const [key, rows] of comparisons) await session.attempt(key, () => takeTurns(session, rows, suffix));
}

/**
 * Measures the rows of one load. The host's speed drifts within seconds, so short turns make the ratios more exact.
 * @param {Session} session
 * @param {readonly Row[]} rows
 * @param {string} suffix
 */
async function takeTurns(session, rows, suffix) {
  const { size, results } = session;
  const { clients, windows } = rows[0] ?? {};
  const turnsPerRun = windows === undefined ? size.turnsPerWindow : 1;
  const turnMs = (size.windowMs * (windows ?? 1)) / turnsPerRun;
  const rigs = new Set(rows.map(({ rig }) => rig));
  for (const rig of rigs) await rig.connect(clients);
  // V8 shrinks the heap of an idle process. An earlier warm-up would therefore favour the system that started last.
  for (const { rig, measure } of rows) await measure(rig, size.loadWarmUpMs);
  await session.alternate(
    rows,
    async ({ rig, table, load, system = rig.name, measure }, turn) => {
      results.add({ table: table + suffix, load, system }, turn, await measure(rig, turnMs));
    },
    Infinity,
    turnsPerRun,
  );
  for (const rig of rigs) await rig.disconnect();
}
