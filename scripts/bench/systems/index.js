/** Finds the systems that the command line names. */
import { root } from '../../build/prepare.js';
import { findBuild } from '../builds.js';
import { buildGo, goCallsApi, goDriver, javaDriver, pythonDriver } from '../load/drivers.js';
import { FLEETS } from '../options.js';
import { etcd } from './etcd.js';
import { Fencepost } from './fencepost.js';
import { zookeeper } from './zookeeper.js';

/** @typedef {import('./cluster.js').System} System */

/**
 * @typedef {object} Systems
 * @property {Fencepost[]} builds this build and the one to compare with, through their TypeScript clients
 * @property {Fencepost[]} nodes the same builds, even if their TypeScript clients are not measured
 * @property {System[]} clients the same builds through their other clients, and ZooKeeper through kazoo
 * @property {System[]} fleets the client libraries of both builds, each with the nodes of this build
 * @property {System[]} peers the installed ones of etcd and ZooKeeper
 * @property {import('../options.js').Options['settings']} settings those that this machine can provide
 */

const WORKLOADS_WITH_PEERS = ['jobs', 'cycles', 'quiet', 'open-loop', 'contended', 'outage', 'halfway', ...FLEETS];

const DRIVERS = {
  go: (/** @type {string} */ build) => goDriver('go', build),
  python: pythonDriver,
  unary: () => goDriver('unary'),
  java: javaDriver,
};

/**
 * Prepares only the systems that the workloads use. Prints the versions of each, or the reason why it is skipped.
 * @param {import('../options.js').Options} options
 * @returns {Promise<Systems>}
 */
export async function findSystems({ systems, against, workloads, settings }) {
  const current = new Fencepost('fencepost', root);
  const builds = [current];
  if (against !== undefined) builds.push(new Fencepost('against', await findBuild(against)));
  /** @type {Systems} */
  const found = {
    builds: builds.filter(({ name }) => systems.includes(name)),
    nodes: builds,
    clients: [],
    fleets: [],
    peers: [],
    settings,
  };
  const runs = (/** @type {readonly string[]} */ names) => workloads.some((name) => names.includes(name));

  if (settings.includes('network') && runs(['jobs', 'cycles', 'quiet', 'open-loop', 'contended', 'follower'])) {
    if (!(await orSkip('network', () => buildGo('delay')))) found.settings = settings.filter((it) => it !== 'network');
  }

  for (const { name, driver } of found.builds)
    found.fleets.push({ name, driver, start: (setup) => current.start(setup) });
  for (const [client, driverOf] of runs(['jobs', 'cycles', 'quiet', 'contended', 'halfway', 'reads', ...FLEETS])
    ? Object.entries(DRIVERS)
    : []) {
    for (const build of builds) {
      const name = systemName(client, build);
      if (!systems.includes(name)) continue;
      const driver = await orSkip(name, () => driverOf(build.root));
      if (driver === undefined) continue;
      console.log(`${name}: ${driver.version}`);
      const api = client === 'go' && goCallsApi(build.root);
      found.clients.push({
        name,
        driver,
        // A JVM needs the warm-up as much as the nodes do.
        ...(client !== 'java' && { primer: build.driver }),
        start: (setup) => build.start({ ...setup, api }),
      });
      if (client === 'unary') continue;
      found.fleets.push({ name, driver, start: (setup) => current.start({ ...setup, api }) });
    }
  }

  const peers = runs(WORKLOADS_WITH_PEERS) ? [etcd, zookeeper] : [];
  for (const { name, version, start } of peers.filter((peer) => systems.includes(peer.name))) {
    const peer = await orSkip(name, () => ({ version: version(), driver: goDriver(name) }));
    if (peer === undefined) continue;
    console.log(`${name}: ${peer.version}, driven from ${peer.driver.version}`);
    found.peers.push({ name, driver: peer.driver, start });
  }
  if (systems.includes('kazoo')) {
    await orSkip('kazoo', async () => {
      const driver = { ...(await pythonDriver(root, 'kazoo_child.py')), recipe: 'kazoo' };
      console.log(`kazoo: ${zookeeper.version()}, driven from ${driver.version}`);
      found.clients.push({ name: 'kazoo', driver, primer: goDriver('zookeeper'), start: zookeeper.start });
    });
  }
  return found;
}

/**
 * Returns the name under which the results of a client with this build appear.
 * @param {string} client
 * @param {Fencepost} build
 */
export function systemName(client, build) {
  if (build.name !== 'against') return client;
  return client === 'fencepost' ? 'against' : `${client}-against`;
}

/**
 * Returns what `prepare` returns, or prints its error as the reason for skipping `name`.
 * @template T
 * @param {string} name
 * @param {() => T | Promise<T>} prepare
 */
export async function orSkip(name, prepare) {
  try {
    return await prepare();
  } catch (error) {
    console.log(`Skipping ${name}: ${/** @type {Error} */ (error).message}.`);
    return undefined;
  }
}
