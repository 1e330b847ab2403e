/** Operates etcd through `etcdctl`, `etcdutl` and its JSON gateway. */
import { dirname, join } from 'node:path';
import { goDriver } from '../load/drivers.js';
import { killProcess, removeDirectory, timeProcess, until, versionOf } from '../processes.js';
import { Server } from '../systems/cluster.js';
import { etcd } from '../systems/etcd.js';
import { UPKEEP_LIMIT_MS } from './fencepost.js';

/** This gives enough entries that a new member gets a snapshot, as a new node of Fencepost does. */
const KEYS_PER_TRANSACTION = 10;
const FILL_IN_FLIGHT = 32;
/** A read that arrives before the member knows its leader would wait for seven seconds. */
const PROBE_MS = 200;

/** @returns {Promise<import('./operator.js').Operator>} */
export async function etcdOperator() {
  const [etcdctl, etcdutl] = [toolNamed('etcdctl'), toolNamed('etcdutl')];
  const driver = goDriver('etcd');
  console.log(`etcd: ${etcd.version()}`);
  const cluster = await etcd.start();
  /** @param {readonly string[]} words */
  const command = (words, servers = cluster.servers) =>
    timeProcess([
      etcdctl,
      `--endpoints=${servers.map(({ address }) => address).join()}`,
      '--command-timeout=120s',
      ...words,
    ]);
  return {
    name: etcd.name,
    cluster,
    driver,
    fill: async (from, to) => fill(await cluster.leader(), from, to),
    get: () => command(['get', 'job']),
    run: () => command(['lock', 'job', 'true']),
    list: () => command(['get', '--prefix', 'held/']),
    save: (file) => command(['snapshot', 'save', file], cluster.servers.slice(0, 1)),
    restore: (file, directory) => timeProcess([etcdutl, 'snapshot', 'restore', file, '--data-dir', directory]),
    async restart(server) {
      await server.restart();
      return secondsUntilServing(server);
    },
    replace: (server) => replace(cluster.servers, server),
  };
}

/** @param {string} name */
function toolNamed(name) {
  const program = join(dirname(process.env['ETCD_BIN'] || 'etcd'), name);
  versionOf([program, 'version'], `${program} is missing (put it beside etcd)`);
  return program;
}

/**
 * @param {Server} server
 * @param {number} from
 * @param {number} to
 */
async function fill(server, from, to) {
  const put = (/** @type {number} */ n) => ({
    requestPut: { key: btoa(`held/${n % 100}/${n}`), value: btoa('bench-holder') },
  });
  let next = from;
  const work = async () => {
    while (next < to) {
      const success = Array.from({ length: Math.min(KEYS_PER_TRANSACTION, to - next) }, () => put(next++));
      await post(server, 'kv/txn', { success });
    }
  };
  await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, work));
}

/**
 * Removes a member, and adds it again with an empty directory. Returns the seconds from its start until it serves.
 * @param {Server[]} servers gets the new server in place of the old one
 * @param {Server} old
 */
async function replace(servers, old) {
  await killProcess(old.child);
  const other = servers.find((server) => server !== old);
  if (other === undefined || old.dataDir === undefined) throw new Error('the cluster has no other member');
  const { members } = /** @type {{ members: { ID: string, peerURLs: string[], clientURLs: string[] }[] }} */ (
    await post(other, 'cluster/member/list', {})
  );
  const { ID, peerURLs } = members.find(({ clientURLs }) => clientURLs.includes(`http://${old.address}`)) ?? {};
  // etcd rejects a change of its members for some seconds after a connection has broken.
  await until('the removal of the member', () => post(other, 'cluster/member/remove', { ID }));
  await until('the addition of the member', () => post(other, 'cluster/member/add', { peerURLs }));
  removeDirectory(old.dataDir);
  const server = new Server(old.address, [...old.child.spawnargs, '--initial-cluster-state=existing']);
  server.dataDir = old.dataDir;
  servers[servers.indexOf(old)] = server;
  return secondsUntilServing(server);
}

/** @param {Server} server */
async function secondsUntilServing(server) {
  const start = performance.now();
  await until('the member to serve', () => post(server, 'kv/range', { key: btoa('job') }, PROBE_MS), UPKEEP_LIMIT_MS);
  return (performance.now() - start) / 1_000;
}

/**
 * @param {Server} server
 * @param {string} method
 * @param {object} body
 * @returns {Promise<unknown>}
 */
async function post({ address }, method, body, limitMs = 20_000) {
  const request = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(limitMs) };
  const response = await fetch(`http://${address}/v3/${method}`, request);
  if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
  return response.json();
}
