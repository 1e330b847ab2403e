/** What an operator does with a cluster of each system. */
import { orSkip } from '../systems/index.js';
import { etcdOperator } from './etcd.js';
import { fencepostOperator } from './fencepost.js';

/** @typedef {import('../systems/cluster.js').Server} Server */

/**
 * A running cluster. Each function that returns a number returns the seconds that count for it.
 * @typedef {object} Operator
 * @property {string} name
 * @property {import('../systems/cluster.js').Cluster} cluster
 * @property {import('../load/drivers.js').Driver} driver
 * @property {(from: number, to: number) => Promise<void>} fill adds leases that no client holds
 * @property {() => Promise<number>} get reads one name
 * @property {() => Promise<number>} run runs `true` under a lock
 * @property {() => Promise<number>} list prints all that `fill` has added
 * @property {(file: string) => Promise<number>} save
 * @property {(file: string, directory: string) => Promise<number>} restore
 * @property {(server: Server) => Promise<number>} restart starts a stopped server, and waits until it serves
 * @property {(server: Server) => Promise<number>} replace does the same after the loss of its data
 */

/**
 * Starts a cluster of each chosen build, and one of etcd if that is chosen and installed.
 * @param {import('../session.js').Session} session
 */
export async function startOperators({ systems, options }) {
  const builds = [];
  for (const build of systems.builds) builds.push(await fencepostOperator(build));
  const peer = options.systems.includes('etcd') ? await orSkip('etcd', etcdOperator) : undefined;
  /** @type {Operator[]} */
  const all = peer === undefined ? builds : [...builds, peer];
  return { builds, all };
}
