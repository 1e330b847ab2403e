/** The workload `command`: the time of a whole process, from its start to its exit. */
import { join } from 'node:path';
import { startOperators } from '../operators/operator.js';
import { timeProcess } from '../processes.js';

const TURNS_PER_RUN = 5;
const COMMANDS = { get: ['get', 'job'], run: ['run', 'job', '--', 'true'] };

/** @param {import('../session.js').Session} session */
export async function command(session) {
  const { builds, all } = await startOperators(session);
  const [first] = builds;
  for (const load of /** @type {const} */ (['get', 'run'])) {
    const ways = all.map((operator) => ({ name: operator.name, time: operator[load] }));
    if (first !== undefined) {
      const { cluster } = first;
      const time = () => first.command(COMMANDS[load], cluster.servers, join(cluster.home, 'missing'));
      ways.push({ name: 'without a cache folder', time });
    }
    ways.push({ name: 'an empty Node program', time: () => timeProcess([process.execPath, '--eval', '']) });
    for (const { time } of ways) await time();
    await session.alternate(
      ways,
      async ({ name, time }, run) =>
        session.results.add({ table: 'command', load, system: name }, run, { ms: 1_000 * (await time()) }),
      Infinity,
      TURNS_PER_RUN,
    );
  }
}
