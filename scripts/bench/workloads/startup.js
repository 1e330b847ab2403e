/** The workload `startup`: the cost of importing the client, and the time that a short command takes. */
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { clientUrl } from '../builds.js';
import { startProcess } from '../processes.js';

/** Prints the milliseconds and the CPU milliseconds of one import, without the start of Node.js itself. */
const IMPORT = `
  const [start, before] = [performance.now(), process.cpuUsage()];
  await import(process.argv[1]);
  const { user, system } = process.cpuUsage(before);
  console.log(JSON.stringify({ ms: performance.now() - start, 'CPU ms': (user + system) / 1000 }));`;

/** @param {import('../session.js').Session} session */
export async function startup(session) {
  const subjects = [];
  for (const build of session.systems.builds) {
    subjects.push({ name: build.name, build, cluster: await build.start({ members: 1 }) });
  }
  await session.alternate(subjects, async ({ name, build, cluster }, run) => {
    const add = (/** @type {string} */ load, /** @type {Record<string, number>} */ figures) =>
      session.results.add({ table: 'startup', load, system: name }, run, figures);
    const { output } = await runNode(['--input-type=module', '--eval', IMPORT, clientUrl(build.root)]);
    add('import the client', JSON.parse(output));
    add('fencepost --version', { ms: (await runNode([build.command, '--version'])).ms });
    const get = ['get', 'bench/0', '--endpoints', cluster.servers.map(({ address }) => address).join()];
    add('fencepost get', { ms: (await runNode([build.command, ...get])).ms });
  });
}

/** @param {readonly string[]} args */
async function runNode(args) {
  const start = performance.now();
  const child = startProcess([process.execPath, ...args], ['ignore', 'pipe', 'inherit']);
  const [output, [code]] = await Promise.all([child.stdout ? text(child.stdout) : '', once(child, 'exit')]);
  if (code !== 0) throw new Error(`node ${args.join(' ')} exited with code ${code}`);
  return { output, ms: performance.now() - start };
}
