/**
 * Measures one system under one fault, and prints the figures as JSON. It must run as root in a new network namespace. Its
 * argument is a {@link Cell} as JSON.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { goCallsApi } from '../load/drivers.js';
import { Load } from '../load/load.js';
import { startProcess, stopProcess, until } from '../processes.js';
import { LOCAL, openTls } from '../setting.js';
import { etcd } from '../systems/etcd.js';
import { Fencepost } from '../systems/fencepost.js';
import { zookeeper } from '../systems/zookeeper.js';
import { FAULTS } from './faults.js';
import { groupOf, prepareLinks, repairLinks } from './links.js';
import { moveToVolume } from './volumes.js';

/**
 * @typedef {object} Cell
 * @property {string} name that of the system
 * @property {string | undefined} build the directory of a build of Fencepost, or undefined for etcd and ZooKeeper
 * @property {import('../load/drivers.js').Driver} driver
 * @property {string} fault
 * @property {'leader' | 'follower'} role that of the server with the fault
 * @property {boolean} tls
 * @property {import('../sizes.js').Size['halfway']} size
 */

/** @typedef {import('./faults.js').Host} Host */

const CYCLE_MS = 100;
/** It is a prime, or a client that calls the servers in turn could send all large requests to one. */
const LARGE_EVERY = 19;
const LARGE = 'x'.repeat(2_000);
/** A client finds the leader, and a node has a verdict on its peers. */
const WARM_UP_MS = 5_000;
/** ZooKeeper's client learns of a lost session only after it has connected again. */
const REPAIRED_MS = 3_000;

/** @type {Cell} */
const cell = JSON.parse(process.argv[2] ?? '');
prepareLinks();
const setting = cell.tls ? await openTls() : LOCAL;
const fencepost = cell.build === undefined ? undefined : new Fencepost(cell.name, cell.build);
const cluster = await (fencepost?.start({ setting, api: goCallsApi(fencepost.root) }) ??
  (cell.name === 'etcd' ? etcd : zookeeper).start({ setting }));
if (cell.fault === 'disk-nearly-full') await Promise.all(cluster.servers.map(moveToVolume));
// A restart of one server at a time would leave the others waiting in their backoff.
await Promise.all(cluster.servers.map((server, at) => server.restartInGroup(groupOf(at))));
await Promise.all(cluster.servers.map((server) => server.untilListening()));
await cluster.leader();

const load = new Load(cell.driver);
await load.connect(cluster.servers);
await until('the held lease', () => load.run('keep', { name: 'held' }).then(() => true));
let cycles = 0;
let counts = { granted: 0, lost: 0 };
await longestGapMs(WARM_UP_MS);
if (counts.granted === 0) throw new Error('nothing was granted before the fault');

const leader = await cluster.leader();
const hosts = cluster.servers.map((server, at) => ({ server, at }));
hosts.sort((a, b) => Number(b.server === leader) - Number(a.server === leader));
const [victim] = /** @type {[Host]} */ (hosts.splice(cell.role === 'leader' ? 0 : 1, 1));
const others = /** @type {[Host, Host]} */ (hosts);

const repair = new AbortController();
// A fault that fails ends this process, as an unhandled rejection.
const fault = FAULTS[cell.fault]?.(victim, others, repair.signal);
// No system can grant while a majority of its processes is starting.
if (cell.fault === 'no-new-connections-cold') await fault;
const [, intact] = others;
const [gapMs, allowsStop] = await Promise.all([longestGapMs(cell.size.faultMs), mayStop(intact)]);
const [afterStopMs] = allowsStop
  ? await Promise.all([longestGapMs(cell.size.afterStopMs), stopProcess(intact.server.child)])
  : [];
repair.abort();
repairLinks();
await longestGapMs(REPAIRED_MS);
const afterStop = afterStopMs === undefined ? {} : { 'after an allowed stop, ms': afterStopMs };
console.log(JSON.stringify({ 'longest gap, ms': gapMs, 'leases lost': counts.lost, ...afterStop }));
process.exit(0);

/**
 * Begins cycles for `ms`, and returns the longest part of that time without a grant.
 * @param {number} ms
 */
async function longestGapMs(ms) {
  const start = performance.now();
  let [grantedAt, longest] = [start, 0];
  while (performance.now() < start + ms) {
    const before = counts.granted;
    cycles++;
    counts = await load.run('pulse', { name: `cycle-${cycles}`, filler: cycles % LARGE_EVERY === 0 ? LARGE : 'x' });
    longest = Math.max(longest, performance.now() - grantedAt);
    if (counts.granted > before) grantedAt = performance.now();
    await sleep(CYCLE_MS);
  }
  return longest;
}

/**
 * Asks `fencepost member can-stop` in the middle of the fault. The other systems have no such command.
 * @param {Host} host
 */
async function mayStop({ at }) {
  if (fencepost === undefined) return false;
  await sleep(cell.size.faultMs / 2);
  const { tls } = setting;
  const command = [
    ...[process.execPath, fencepost.command, 'member', 'can-stop', `n${at + 1}`],
    ...['--endpoints', cluster.servers.map(({ address }) => address).join()],
    ...(tls ? ['--ca-file', tls.caFile, '--cert-file', tls.certFile, '--key-file', tls.keyFile] : []),
  ];
  const [code] = await once(startProcess(command, 'ignore'), 'exit');
  if (code === 2) throw new Error('can-stop rejects its arguments');
  return code === 0;
}
