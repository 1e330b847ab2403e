/** Operates a build of Fencepost through the program of its server archive. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { killProcess, makeDirectory, removeDirectory, timeProcess, until } from '../processes.js';
import { fill } from '../workloads/fill.js';
import { MILLION_SETUP } from '../workloads/million.js';

/** @typedef {import('../systems/cluster.js').Server} Server */

/** No repair, start or scrub takes this long unless it hangs. */
export const UPKEEP_LIMIT_MS = 280_000;

/** @param {import('../systems/fencepost.js').Fencepost} build */
export async function fencepostOperator(build) {
  const program = await archivedProgram(build.root);
  const settings = { ...MILLION_SETUP.settings, autoRepair: true };
  const cluster = await build.start({ ...MILLION_SETUP, settings, monitoring: true });
  const cache = makeDirectory();
  /** @param {readonly string[]} words */
  const command = (words, servers = cluster.servers, cacheFolder = cache) =>
    timeProcess([process.execPath, program, ...words], {
      FENCEPOST_ENDPOINTS: servers.map(({ address }) => address).join(),
      XDG_CACHE_HOME: cacheFolder,
    });
  return {
    name: build.name,
    cluster,
    driver: build.driver,
    command,
    fill: (/** @type {number} */ from, /** @type {number} */ to) => fill(build, cluster, from, to),
    get: () => command(['get', 'job']),
    run: () => command(['run', 'job', '--', 'true']),
    list: () => command(['list', 'held/']),
    save: (/** @type {string} */ file) => command(['snapshot', 'save', file]),
    restore: (/** @type {string} */ file, /** @type {string} */ directory) =>
      command(['snapshot', 'restore', file, '--data-dir', directory, '--floor', '1', ...freezeFlags(build)]),
    restart: restartVoter,
    replace: repairWiped,
  };
}

/** @typedef {Awaited<ReturnType<typeof fencepostOperator>>} FencepostOperator */

/**
 * Only this build needs the length of the grant freeze.
 * @param {import('../systems/fencepost.js').Fencepost} build
 */
function freezeFlags({ name }) {
  return name === 'fencepost' ? ['--grant-freeze', '1m'] : [];
}

/**
 * Writes the program of a build's server archive, and returns the path of its command.
 * @param {string} root
 */
async function archivedProgram(root) {
  /** @type {typeof import('../../release/program.js')} */
  const { writeProgram } = await import(pathToFileURL(join(root, 'scripts/release/program.js')).href);
  const folder = makeDirectory();
  writeProgram(root, folder, process.execPath);
  return join(folder, 'dist/cli/main.js');
}

/**
 * Kills and wipes a node. Returns the seconds from its next start until it is a ready voter.
 * @param {Server} server
 */
export async function repairWiped(server) {
  await killProcess(server.child);
  if (server.dataDir === undefined) throw new Error('the node has no data directory');
  removeDirectory(server.dataDir);
  return restartVoter(server);
}

/** @param {Server} server */
async function restartVoter(server) {
  const start = performance.now();
  await server.restart();
  await until('the node to vote again', async () => (await pageOf(server, '/readyz/voter')).ok, UPKEEP_LIMIT_MS);
  return (performance.now() - start) / 1_000;
}

/**
 * Returns the value of a metric. Throws if the node does not report it.
 * @param {Server} server
 * @param {string} series the metric's name, with its labels if it has any
 */
export async function metricOf(server, series) {
  const { text } = await pageOf(server, '/metrics');
  const line = text.split('\n').find((each) => each.startsWith(`${series} `));
  if (line === undefined) throw new Error(`${server.address} does not report ${series}`);
  return Number(line.slice(series.length));
}

/**
 * @param {Server} server
 * @param {string} path
 */
async function pageOf({ httpAddress }, path) {
  const response = await fetch(`http://${httpAddress}${path}`, { signal: AbortSignal.timeout(30_000) });
  return { ok: response.ok, text: await response.text() };
}
