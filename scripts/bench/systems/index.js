/** Finds the systems that the command line names. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { root } from '../../prepare.js';
import { etcd } from './etcd.js';
import { Fencepost } from './fencepost.js';
import { redis } from './redis.js';
import { zookeeper } from './zookeeper.js';

/**
 * @typedef {object} Systems
 * @property {Fencepost[]} builds this build and the one to compare with
 * @property {import('./cluster.js').System[]} unary this build as a client in another language calls it
 * @property {import('./cluster.js').System[]} peers the installed ones of etcd, ZooKeeper and Redis
 */

/**
 * Prints a line for each system that is skipped.
 * @param {import('../options.js').Options} options
 * @returns {Promise<Systems>}
 */
export async function findSystems({ systems, against }) {
  const builds = systems.includes('fencepost') ? [new Fencepost('fencepost', root)] : [];
  if (against !== undefined) builds.push(new Fencepost('against', await findBuild(against)));
  // Unary calls are slow, and each is a message of its own, so few of them warm the code.
  const unary = Object.assign(new Fencepost('unary', root, 'unary'), { maxWarmUp: 4_000 });
  const peers = [etcd, zookeeper, redis].filter((peer) => {
    if (!systems.includes(peer.name)) return false;
    const missing = peer.missing();
    if (missing !== undefined) console.log(`Skipping ${peer.name}: ${missing}.`);
    return missing === undefined;
  });
  return { builds, unary: systems.includes('unary') ? [unary] : [], peers };
}

/**
 * Returns the directory of a built package. A commit is built once, into the cache of the compatibility tests.
 * @param {string} name a directory or a commit
 */
async function findBuild(name) {
  // npm runs a script in the package's root, and passes the caller's directory in INIT_CWD.
  const directory = resolve(process.env['INIT_CWD'] ?? '.', name);
  if (existsSync(join(directory, 'dist/cli/main.js'))) return directory;
  const { runnerImport } = await import('vite');
  /** @type {{ module: any }} */
  const { module: history } = await runnerImport(join(root, 'test/compat/history.ts'));
  const commit = await history.findCommit(name);
  if (commit === undefined) throw new Error(`--against ${name} is neither a commit nor a directory with a build`);
  console.log(`Building ${name}, unless it is cached …`);
  return /** @type {string} */ ((await history.buildCommit(commit)).root);
}
