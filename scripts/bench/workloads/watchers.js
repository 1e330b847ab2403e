/** The workload `watchers`: the rate of one busy client while watchers receive each of its changes from the leader. */
import { goDriver } from '../load/drivers.js';
import { Load } from '../load/load.js';
import { Rig, WIDE } from '../rig.js';
import { orSkip } from '../systems/index.js';
import { cpuMeter } from '../usage.js';

/** A grant and an end. */
const EVENTS_PER_CYCLE = 2;

/** @param {import('../session.js').Session} session */
export async function watchers(session) {
  const { size, systems, results } = session;
  const driver = await orSkip('watchers', () => goDriver('unary'));
  if (driver === undefined) return;
  const subjects = [];
  for (const build of systems.builds) {
    const rig = new Rig(build, await build.start());
    await rig.warmUp(size.wideWarmUp);
    await measure(rig, driver, Math.max(...size.watchers), size.loadWarmUpMs);
    subjects.push(...size.watchers.map((count) => ({ name: `${build.name}, ${count} watchers`, rig, count })));
  }
  await session.alternate(subjects, async ({ rig, count }, run) => {
    const figures = await measure(rig, driver, count, size.windowMs);
    results.add({ table: 'watchers', load: `${count} watchers`, system: rig.name }, run, figures);
  });
}

/**
 * The clock runs until every watcher has received every event, so a node gains nothing by letting them lag. The
 * watchers have a process of their own, which decodes no event (see `load/go/watch.go`).
 * @param {Rig} rig
 * @param {import('../load/drivers.js').Driver} driver
 * @param {number} count
 * @param {number} windowMs
 */
async function measure(rig, driver, count, windowMs) {
  const readers = new Load(driver);
  const deliveredLoop = async (/** @type {number} */ ms) => {
    const [cpu, readersCpu] = [rig.cpuMeter(), cpuMeter(readers.child.pid)];
    const { cycles, p50, p99, ms: loopMs } = await rig.load.run('closedLoop', { inFlight: WIDE, ms });
    const loopEnd = performance.now();
    await readers.run('awaitEvents', { events: EVENTS_PER_CYCLE * cycles });
    const lagMs = performance.now() - loopEnd;
    return {
      'cycles/s': (cycles / (loopMs + lagMs)) * 1_000,
      'p50 ms': p50,
      'p99 ms': p99,
      'lag ms': lagMs,
      ...cpu(cycles),
      'watchers µs': readersCpu() / cycles,
    };
  };
  try {
    await readers.run('watch', { address: (await rig.cluster.leader()).address, watchers: count });
    return await rig.connected(async () => {
      await deliveredLoop(windowMs / 10);
      return deliveredLoop(windowMs);
    });
  } finally {
    await readers.kill();
  }
}
