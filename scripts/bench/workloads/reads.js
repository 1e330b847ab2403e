/** The workload `reads`: each call that returns many items, through each interface, for one item and for many. */
import { createInterface } from 'node:readline';
import { connect } from '../../../dist/client/index.js';
import { Load } from '../load/load.js';
import { killProcess, startProcess, timeProcess, until } from '../processes.js';
import { format } from '../results.js';
import { Rig } from '../rig.js';
import { fill } from './fill.js';
import { RARE_SCHEDULE } from './schedules.js';

/** @typedef {import('../systems/fencepost.js').FencepostCluster} Cluster */
/** @typedef {{ name: string, read: () => Promise<unknown> }} Way */

/** @param {import('../session.js').Session} session */
export async function reads(session) {
  const { size, systems, results } = session;
  const [build] = systems.nodes;
  if (build === undefined) return;
  const { leases, changes, tenures, schedules } = size.reads;
  const cluster = await build.start({ api: true });
  const rig = new Rig(build, cluster);
  await rig.warmUp(tenures);
  await createSchedules(cluster, schedules);
  await fill(build, cluster, 0, leases);
  const leader = await cluster.leader();
  const clients = [build, ...systems.clients.filter(({ name }) => ['go', 'python', 'java'].includes(name))].map(
    ({ name, driver }) => ({ name, load: new Load(driver) }),
  );
  for (const { load } of clients)
    await load.connect({ endpoint: leader.endpoint, apiEndpoint: undefined, tls: undefined });
  const program = [process.execPath, build.command, '--endpoints', leader.address];

  /** @param {readonly string[]} words */
  const command = (words) => ({ name: 'command', read: () => timeProcess([...program, ...words]) });
  /** @param {string} method @param {object} request */
  const http = (method, request) => ({
    name: 'HTTP',
    read: () => readPages(`http://${leader.apiEndpoint}/fencepost.v1.LeaseService/${method}`, request),
  });
  /** @param {string} table @param {number} count @param {readonly Way[]} ways */
  const measure = async (table, count, ways) => {
    /** @param {Way} way @param {number} run */
    const turn = async ({ name, read }, run) => {
      const start = performance.now();
      await read();
      results.add({ table, load: format(count), system: name }, run, { ms: performance.now() - start });
    };
    for (const { name, read } of ways) await session.attempt(`${table}, warm-up of ${name}`, read);
    await session.alternate(ways, turn, 3);
  };

  for (const [count, prefix] of oneAndAll(leases, 'held/')) {
    const ways = clients.map(({ name, load }) => ({ name, read: () => load.run('list', { name: prefix }) }));
    await measure('list', count, [...ways, command(['list', prefix]), http('List', { prefix, pageSize: 1_000 })]);
  }
  for (const events of [1, changes]) {
    const revision = await revisionOfLast(cluster, events);
    const ways = clients.map(({ name, load }) => ({ name, read: () => load.run('replay', { revision, events }) }));
    const watch = () => readLines([...program, 'watch', '--from', revision], events);
    await measure('watch', events, [...ways, { name: 'command', read: watch }]);
  }
  await measure('history', 1, [command(['history', '--prefix', 'held/0/0'])]);
  await measure('history', tenures, [command(['history', '--prefix', 'bench/', '--limit', String(tenures)])]);
  for (const [count, prefix] of oneAndAll(schedules, 'jobs/'))
    await measure('schedule list', count, [command(['schedule', 'list', prefix]), http('ListSchedules', { prefix })]);
}

/**
 * Returns the number of matches of two prefixes. Only the first item has a name that continues with `0/0`.
 * @param {number} count
 * @param {string} prefix
 * @returns {[number, string][]}
 */
function oneAndAll(count, prefix) {
  return [
    [1, `${prefix}0/0`],
    [count, prefix],
  ];
}

/**
 * A schedule outlasts its replica.
 * @param {Cluster} cluster
 * @param {number} count
 */
async function createSchedules(cluster, count) {
  const client = connect({ endpoints: cluster.servers.map(({ address }) => address) });
  for (let n = 0; n < count; n++)
    client.schedule(`jobs/${n % 100}/${n}`, RARE_SCHEDULE, () => undefined).catch(() => undefined);
  await until('all schedules', async () => (await Array.fromAsync(client.list('jobs/'))).length === count);
  await client.close();
}

/**
 * Returns the revision of the change that lies `count` changes back. Each of the last entries is one grant.
 * @param {Cluster} cluster
 * @param {number} count
 */
function revisionOfLast(cluster, count) {
  return cluster.withClient(async (client) => {
    const tokens = BigInt64Array.from(await Array.fromAsync(client.list('held/'), ({ lease }) => lease?.token ?? 0n));
    return String(tokens.sort().at(-count));
  });
}

/**
 * @param {string} url
 * @param {object} request
 */
async function readPages(url, request) {
  const headers = { 'content-type': 'application/json' };
  let pageToken = '';
  do {
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ ...request, pageToken }) });
    if (!response.ok) throw new Error(await response.text());
    pageToken = /** @type {{ nextPageToken: string }} */ (await response.json()).nextPageToken;
  } while (pageToken !== '');
}

/**
 * Reads `count` lines of a program that does not end by itself.
 * @param {readonly string[]} command
 * @param {number} count
 */
async function readLines(command, count) {
  const child = startProcess(command, ['ignore', 'pipe', 'ignore']);
  if (child.stdout === null) throw new Error('the program has no output');
  let seen = 0;
  for await (const _ of createInterface(child.stdout)) if (++seen === count) break;
  await killProcess(child);
  if (seen < count) throw new Error(`${command.join(' ')} ended after ${seen} lines`);
}
