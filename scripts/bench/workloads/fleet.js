/**
 * The workloads `fleet` and `fleet-watch`: what many idle clients cost the nodes, and what they lose through a series of
 * faults. In `fleet`, every three clients compete for one domain. In `fleet-watch`, all clients watch one prefix.
 * `fleet-lifelines` is `fleet` with a crash grace, and then the same fleet behind a proxy that restarts.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { importTestModule } from '../builds.js';
import { onCore } from '../cores.js';
import { Fleet } from '../fleet.js';
import { cleanUp, killProcess, own, startProcess, stopProcess } from '../processes.js';
import { format } from '../results.js';
import { LOCAL, openTls } from '../setting.js';
import { connectionsOpened, cpuMeter, residentMB } from '../usage.js';

/** @typedef {import('../results.js').Figures} Figures */
/** @typedef {import('../session.js').Session} Session */
/** @typedef {import('../systems/cluster.js').Cluster} Cluster */
/** @typedef {import('../systems/cluster.js').Server} Server */
/** @typedef {import('../systems/cluster.js').System} System */
/** @typedef {import('../sizes.js').Size['fleet'] & Pick<Session['options'], 'cores' | 'slowHosts'>} Plan */

/**
 * A fleet whose members have all started.
 * @typedef {object} Subject
 * @property {Cluster} cluster
 * @property {Fleet} members
 * @property {() => Promise<Figures>} harm counts what has gone wrong since the last call
 * @property {() => Promise<void>} [change] starts a change that every watcher must see
 * @property {{ kill(): Promise<void>, restart(): Promise<void> }} [proxy] fails instead of the nodes
 */

/** @typedef {(system: System, setting: import('../setting.js').Setting, plan: Plan) => Promise<Subject>} Start */

const CLIENTS_PER_DOMAIN = 3;
/** A node limits the streams of one principal, and without a token all clients on loopback are one principal. */
const CLIENTS_PER_PRINCIPAL = 250;
const CRASH_GRACE_MS = 1_000;
const DOWN_MS = 2_000;
/** On slow hosts, this many processes compete with the servers for their core. */
const BUSY_LOOPS = 2;
const NODES_CPU = 'nodes, % of a core';

/** The process that delays the bytes would need two sockets for each connection, so `network` has only its TLS here. */
const SETTINGS = { local: { suffix: '', open: async () => LOCAL }, network: { suffix: ', TLS', open: openTls } };

/** @type {Readonly<Record<string, (leader: Server, cluster: Cluster, plan: Plan) => Promise<void>>>} */
const FAULTS = {
  async 'leader paused'({ child }) {
    child.kill('SIGSTOP');
    await sleep(DOWN_MS);
    child.kill('SIGCONT');
  },
  async 'leader killed'(leader) {
    await killProcess(leader.child);
    await sleep(DOWN_MS);
    await leader.restart();
  },
  async 'rolling restart'(leader, cluster, { slowHosts, restartGapMs }) {
    // The leader goes first, which is the worst order: the leadership moves at least twice.
    for (const server of new Set([leader, ...cluster.servers])) {
      if (slowHosts && server !== leader) await sleep(restartGapMs);
      await stopProcess(server.child);
      await server.restart();
      await server.untilListening();
      await cluster.leader();
    }
  },
};

/** @param {Session} session */
export function fleet(session) {
  return compare(session, 'fleet', startHolders, withPeers(session, 'etcd', 'zookeeper'));
}

/** @param {Session} session */
export function fleetWatch(session) {
  return compare(session, 'fleet-watch', startWatchers, withPeers(session, 'etcd'));
}

/** @param {Session} session */
export async function fleetLifelines(session) {
  const systems = session.systems.fleets.filter(({ name }) => name === 'fencepost' || name === 'go');
  await compare(session, 'fleet-lifelines', (...given) => startHolders(...given, CRASH_GRACE_MS), systems);
  /** @type {Start} */
  const proxied = (...given) => startHolders(...given, CRASH_GRACE_MS, true);
  const plain = session.options.settings.filter((name) => name === 'local');
  await compare(session, 'fleet-lifelines behind nginx', proxied, systems, plain);
}

/**
 * @param {Session} session
 * @param {string[]} peers
 */
function withPeers({ systems }, ...peers) {
  return [...systems.fleets, ...systems.peers.filter(({ name }) => peers.includes(name))];
}

/**
 * @param {Session} session
 * @param {string} workload
 * @param {Start} start
 * @param {readonly System[]} systems
 */
async function compare(session, workload, start, systems, settings = session.options.settings) {
  const { options, size, results } = session;
  const { cores, slowHosts } = options;
  const plan = { ...size.fleet, clients: options.clients ?? size.fleet.clients, cores, slowHosts };
  for (const { suffix, open } of settings.map((name) => SETTINGS[name])) {
    /** @type {{ load: string, system: string, run: number, figures: Figures }[]} */
    const samples = [];
    const turn = async (/** @type {System} */ system, /** @type {number} */ run) => {
      const setting = { ...(await open()), serverCore: cores?.servers };
      const newlyOpened = increase(connectionsOpened());
      for await (const { load, figures: measured } of phases(await start(system, setting, plan), plan)) {
        const figures = { ...measured, connections: newlyOpened(connectionsOpened()) };
        const progress = Object.entries(figures).map(([title, value]) => `${title}: ${format(value)}`);
        console.error(`  ${load}${suffix}; ${progress.join('; ')}`);
        samples.push({ load, system: system.name, run, figures });
      }
    };
    await session.alternate(systems, (system, run) => turn(system, run).finally(cleanUp), 1);

    const table = `${workload}, ${format(plan.clients)} clients${suffix}${hostsSuffix(plan)}`;
    for (const { load, system, run, figures } of samples) {
      const etcd = samples.find((it) => it.system === 'etcd' && it.load === load && it.run === run);
      const ratio = Number(figures[NODES_CPU]) / Number(etcd?.figures[NODES_CPU]);
      results.add({ table, load, system }, run, { ...figures, 'nodes ÷ etcd': ratio });
    }
  }
}

/** @param {Plan} plan */
function hostsSuffix({ cores, slowHosts }) {
  if (slowHosts) return ', slow hosts';
  return cores === undefined ? '' : ', separate cores';
}

/**
 * Yields each phase as it ends, so a cluster that collapses keeps its earlier figures.
 * @param {Subject} subject
 * @param {Plan} plan
 */
async function* phases(subject, plan) {
  const { ttlMs, idleMs, recoveryMs } = plan;
  const { cluster, change, proxy } = subject;
  /** @type {typeof FAULTS} */
  const faults =
    proxy === undefined
      ? FAULTS
      : {
          'proxy restarted': () => proxy.restart(),
          async 'proxy down'() {
            await proxy.kill();
            await sleep(DOWN_MS);
            await proxy.restart();
          },
        };
  // A client's first calls open connections that close after 20 s.
  yield { load: 'start', figures: await measure(subject, 1.5 * idleMs) };
  yield { load: 'idle', figures: await measure(subject, idleMs) };
  const busyLoops = plan.slowHosts ? startBusyLoops(plan) : [];
  for (const [load, inject] of Object.entries(faults)) {
    await Promise.all([inject(await cluster.leader(), cluster, plan), change?.()]);
    await change?.();
    yield { load, figures: await measure(subject, recoveryMs) };
  }
  await Promise.all(busyLoops.map(killProcess));
  // A lease whose renewals have stopped lasts for up to one more TTL.
  await sleep(Math.max(0, ttlMs - recoveryMs));
  yield { load: 'idle again', figures: await measure(subject, idleMs) };
}

/** @param {Plan} plan */
function startBusyLoops({ cores }) {
  const command = [process.execPath, join(import.meta.dirname, 'busy-loop.js'), String(process.pid)];
  return Array.from({ length: BUSY_LOOPS }, () => startProcess(onCore(cores?.servers, command), 'ignore'));
}

/**
 * @param {Subject} subject
 * @param {number} ms
 * @returns {Promise<Figures>}
 */
async function measure({ cluster, members, harm }, ms) {
  const pids = cluster.servers.map(({ child }) => child.pid);
  const [nodes, clients, start] = [pids.map(cpuMeter), members.pids.map(cpuMeter), performance.now()];
  await sleep(ms);
  const percent = (/** @type {(() => number)[]} */ meters) =>
    (100 * meters.reduce((sum, usedUs) => sum + usedUs(), 0)) / ((performance.now() - start) * 1_000);
  const usage = {
    'largest RSS MB': Math.max(...pids.map(residentMB)),
    'clients, % of a core': percent(clients),
    [NODES_CPU]: percent(nodes),
  };
  return { ...(await harm()), ...usage };
}

/**
 * @param {System} system
 * @param {import('../setting.js').Setting} setting
 * @param {Plan} plan
 * @returns {Promise<Subject>}
 */
async function startHolders(system, setting, plan, crashGraceMs = 0, proxied = false) {
  const { clients, ttlMs } = plan;
  const bearerTokens = crashGraceMs > 0 ? bearerTokensFor(clients) : undefined;
  const cluster = await system.start({ setting, ...(bearerTokens && { bearerTokens }) });
  const front = proxied ? await behindNginx(cluster) : undefined;
  const members = new Fleet(system.driver, front ?? cluster, plan);
  const domains = Math.ceil(clients / CLIENTS_PER_DOMAIN);
  await members.joinAll(clients, (at) => {
    const more = bearerTokens && { crashGraceMs, bearerToken: bearerTokens[at % bearerTokens.length] };
    return { name: `fleet/${at % domains}`, watches: false, ttlMs, ...more };
  });
  await members.untilStarted(domains);
  const [newlyLost, newlyFailed] = [increase(), increase()];
  const harm = async () => {
    const { started, lost, failed } = await members.tally();
    // Nobody releases, so a further grant reveals a loss even if the holder has not noticed it.
    return { 'leases lost': newlyLost(Math.max(lost, started - domains)), 'waits failed': newlyFailed(failed) };
  };
  return { cluster, members, harm, proxy: front?.proxy };
}

/** @param {Cluster} cluster */
async function behindNginx({ servers }) {
  const { Nginx, siteFor } = await importTestModule('support/third-party/nginx.ts');
  const proxy = await Nginx.start(
    servers.map(({ endpoint, apiEndpoint }) => siteFor(apiEndpoint ?? endpoint, !!apiEndpoint)),
  );
  own(proxy);
  return { proxy, servers: proxy.addresses.map((/** @type {string} */ endpoint) => ({ endpoint })) };
}

/** @type {Start} */
async function startWatchers(system, setting, plan) {
  const { clients, ttlMs } = plan;
  const bearerTokens = bearerTokensFor(clients);
  const cluster = await system.start({ setting, bearerTokens });
  const [members, writers] = [new Fleet(system.driver, cluster, plan), new Fleet(system.driver, cluster, plan)];
  await members.joinAll(clients, (at) => ({
    name: 'fleet/',
    watches: true,
    ttlMs,
    bearerToken: bearerTokens[at % bearerTokens.length],
  }));
  await members.untilStarted(clients);
  const change = () =>
    writers.join({ name: `fleet/${writers.size}`, watches: false, ttlMs, bearerToken: bearerTokens[0] });
  await change();
  await writers.untilStarted(1);
  const newlyFailed = increase();
  const harm = async () => {
    const { seen, failed } = await members.tally();
    // A change may yet arrive in a later phase, so this figure is a balance.
    return { 'changes missing': clients * writers.size - seen, 'watches ended': newlyFailed(failed) };
  };
  return { cluster, members, harm, change };
}

/** @param {number} clients */
function bearerTokensFor(clients) {
  const length = Math.ceil(clients / CLIENTS_PER_PRINCIPAL);
  return Array.from({ length }, () => `fpbt_${randomBytes(32).toString('base64url')}`);
}

/** Returns a function that turns a running total into its increase since the last call. */
function increase(initial = 0) {
  let last = initial;
  return (/** @type {number} */ total) => {
    const added = total - last;
    last = total;
    return added;
  };
}
