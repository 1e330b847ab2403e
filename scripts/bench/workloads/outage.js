/**
 * The workload `outage`: the time from a fault of the leader to the grant of a queued waiter. Each client has all
 * endpoints, and ours have default options. The holder releases through a follower, as soon as it can.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { importTestModule } from '../builds.js';
import { buildPrograms } from '../load/adapters.js';
import { Load } from '../load/load.js';
import { until } from '../processes.js';
import { etcd } from '../systems/etcd.js';
import { systemName } from '../systems/index.js';

const FAULTS = /** @type {const} */ (['killed', 'partitioned', 'frozen']);
/** A run fails if a waiter has no grant after this time. */
const LIMIT_MS = 60_000;
const ETCD_PING_MS = 10_000;
const DEFAULT_TTL_MS = 15_000;

const base64 = (/** @type {string} */ text) => Buffer.from(text).toString('base64');

/** @typedef {(typeof FAULTS)[number]} Fault */
/** @typedef {import('../load/adapters.js').Program} Program */
/** @typedef {{ name: string, granted: Promise<unknown>, release: () => Promise<unknown> }} Waiter */

/** @param {import('../session.js').Session} session */
export async function outage(session) {
  /** @type {AsyncDisposable[]} */
  const built = [];
  const programs = await buildPrograms(session.options.systems, built);
  const peers = session.systems.peers.filter(({ name }) => name === 'etcd');
  const turns = FAULTS.flatMap((fault) => [
    ...session.systems.nodes.map((build) => ({
      name: `${build.name}, ${fault}`,
      fault,
      measure: () => inFencepost(build, programs, fault),
    })),
    ...peers.map(({ driver }) => ({ name: `etcd, ${fault}`, fault, measure: () => inEtcd(driver, fault) })),
  ]);
  await session.alternate(turns, async ({ fault, measure }, run) => {
    for (const { name, ms } of await measure())
      session.results.add({ table: 'outage', load: fault, system: name }, run, { ms });
  });
  for (const each of built) await each[Symbol.asyncDispose]();
}

/**
 * @param {import('../systems/fencepost.js').Fencepost} build provides the nodes; the clients are always those of this build
 * @param {readonly Program[]} programs
 * @param {Fault} fault
 */
async function inFencepost(build, programs, fault) {
  /** @type {typeof import('../../../dist/testing/index.js')} */
  const { startTestCluster } = await import(pathToFileURL(join(build.root, 'dist/testing/index.js')).href);
  const { Adapter, granted } = await importTestModule('suites/clients/conformance/adapter.ts');
  const cluster = await startTestCluster();
  /** @type {AsyncDisposable[]} */
  const adapters = [];
  let [follower] = cluster.apiEndpoints;
  const call = (/** @type {string} */ method, /** @type {object} */ body) =>
    post(`${follower}/fencepost.v1.LeaseService/${method}`, body);
  try {
    const waiters = [];
    for (const { name: domain, command } of programs) {
      const adapter = await Adapter.start(command, cluster.endpoints, {});
      adapters.push(adapter);
      // A client finds the leader within its first calls.
      for (let cycle = 0; cycle < 5; cycle++) await adapter.release(await adapter.hold(domain, DEFAULT_TTL_MS));
      const { token } = (await call('Acquire', { domain, holder: 'bench', ttlMs: 600_000, requestId: randomUUID() }))
        .granted;
      const pending = granted(adapter.send('acquire', { domain, ttlMs: DEFAULT_TTL_MS, waitMs: 600_000 }));
      pending.catch(() => undefined);
      const name = systemName(domain, build);
      waiters.push({ name, granted: pending, release: () => call('Release', { lease: { domain, token } }) });
    }
    await settle(2_000);
    const leader = await cluster.leader();
    follower = cluster.apiEndpoints.find((_, at) => cluster.ids[at] !== leader);
    const faults = {
      killed: () => cluster.kill(leader),
      partitioned: () => cluster.partition([leader]),
      frozen: () => cluster.pause(leader),
    };
    return await timeGrants(waiters, faults[fault]);
  } finally {
    for (const each of [...adapters, cluster]) await each[Symbol.asyncDispose]();
  }
}

/**
 * @param {import('../load/drivers.js').Driver} driver
 * @param {Fault} fault
 */
async function inEtcd(driver, fault) {
  const cluster = await etcd.startBehindProxies();
  const load = new Load(driver);
  try {
    const leader = await cluster.leader();
    const kv = `${cluster.servers.find((server) => server !== leader)?.address}/v3/kv`;
    const key = base64('outage/holder');
    await post(`${kv}/put`, { key });
    const granted = load.run('lockEtcd', { endpoints: [cluster.servers.map(({ address }) => address)] });
    granted.catch(() => undefined);
    const range = { key: base64('outage/'), range_end: base64('outage0') };
    await until('the waiter', async () => (await post(`${kv}/range`, range)).count === '2');
    await settle(ETCD_PING_MS);
    const inject = () =>
      fault === 'partitioned' ? cluster.isolate(leader) : leader.child.kill(fault === 'killed' ? 'SIGKILL' : 'SIGSTOP');
    return await timeGrants([{ name: 'etcd', granted, release: () => post(`${kv}/deleterange`, { key }) }], inject);
  } finally {
    await load.kill();
    await cluster.stop();
  }
}

/**
 * The fault must meet the clients' timers at any phase.
 * @param {number} periodMs
 */
function settle(periodMs) {
  return sleep(1_000 + periodMs * Math.random());
}

/**
 * @param {readonly Waiter[]} waiters
 * @param {() => unknown} inject
 */
async function timeGrants(waiters, inject) {
  const start = performance.now();
  await inject();
  return Promise.all(
    waiters.map(async ({ name, granted, release }) => {
      // A follower may lose a call that it forwards to the failed leader.
      const attempt = () =>
        release().then(
          () => clearInterval(timer),
          () => undefined,
        );
      const timer = setInterval(attempt, 100);
      void attempt();
      const limit = sleep(LIMIT_MS, undefined, { ref: false }).then(() => {
        throw new Error(`the waiter of ${name} had no grant after ${LIMIT_MS} ms`);
      });
      await Promise.race([granted, limit]).finally(() => clearInterval(timer));
      return { name, ms: performance.now() - start };
    }),
  );
}

/**
 * @param {string} target
 * @param {object} body
 * @returns {Promise<any>}
 */
async function post(target, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`http://${target}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(5_000),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}
