/** The workload `schedules`: what idle schedules cost beside as many plain waiters, and how soon a lone run starts among them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { until } from '../processes.js';
import { cpuMeter, residentMB } from '../usage.js';

const REPLICAS = 3;
/** No run of this schedule falls into a benchmark, except on one night in four years. */
export const RARE_SCHEDULE = { cron: '0 0 29 2 *', timeZone: 'Europe/Berlin' };
const LONE_EVERY_MS = 250;
/** The domains that begin to wait together. */
const BATCH = 250;

/** @typedef {import('../../../dist/client/index.js').Client} Client */
/** @typedef {{ name: string, hold: boolean, wait?: (client: Client, domain: string) => Promise<unknown> }} Kind */

/** @type {readonly Kind[]} */
const KINDS = [
  { name: 'schedules', hold: false, wait: (client, domain) => client.schedule(domain, RARE_SCHEDULE, () => undefined) },
  { name: 'waiters', hold: true, wait: (client, domain) => client.acquire(domain, { waitMs: Infinity }) },
  { name: 'empty cluster', hold: false },
];

/** @param {import('../session.js').Session} session */
export async function schedules(session) {
  const [build] = session.systems.nodes;
  if (build === undefined) return;
  const { count, idleMs } = session.options.size.schedules;
  const measure = async (/** @type {Kind} */ kind, /** @type {number} */ run) => {
    const cluster = await build.start({ settings: { waitersPerPrincipal: 2 * REPLICAS * count } });
    const endpoints = cluster.servers.map(({ endpoint }) => endpoint);
    const [holder, ...replicas] = [
      connect({ endpoints }),
      ...Array.from({ length: REPLICAS }, () => connect({ endpoints })),
    ];
    try {
      await fill(kind, holder, replicas, count);
      await sleep(idleMs / 2);
      const meters = cluster.servers.map(({ child }) => cpuMeter(child.pid));
      await sleep(idleMs);
      const figures = {
        'nodes, % of a core': meters.reduce((sum, used) => sum + used(), 0) / (10 * idleMs),
        'largest RSS MB': Math.max(...cluster.servers.map(({ child }) => residentMB(child.pid))),
        ...(await loneRuns(connect({ endpoints }), idleMs / 2)),
      };
      session.results.add({ table: 'schedules', load: `${count} × ${REPLICAS}`, system: kind.name }, run, figures);
    } finally {
      await cluster.stop();
      await Promise.all([holder, ...replicas].map((client) => client.close()));
    }
  };
  await session.alternate(KINDS, measure, 1);
}

/**
 * @param {Kind} kind
 * @param {Client} holder
 * @param {readonly Client[]} replicas
 * @param {number} count
 */
async function fill({ hold, wait }, holder, replicas, count) {
  if (wait === undefined) return;
  for (let first = 0; first < count; first += BATCH) {
    const domains = Array.from({ length: Math.min(BATCH, count - first) }, (_, at) => `jobs/${first + at}`);
    // A lease of a day is never renewed here, so only the waiters cost CPU time.
    if (hold) await Promise.all(domains.map((domain) => holder.acquire(domain, { ttlMs: 86_400_000 })));
    for (const domain of domains) for (const client of replicas) wait(client, domain).catch(() => undefined);
    const last = domains.at(-1) ?? '';
    await until(`the waiters of ${last}`, async () => (await holder.get(last)).queueLength === REPLICAS);
  }
}

/**
 * The client and the nodes share a wall clock.
 * @param {Client} client
 * @param {number} ms
 */
async function loneRuns(client, ms) {
  /** @type {number[]} */
  const delays = [];
  await client.schedule('lone', { everyMs: LONE_EVERY_MS, signal: AbortSignal.timeout(ms) }, (_, { dueAt }) => {
    delays.push(Date.now() - dueAt.getTime());
  });
  await client.close();
  delays.sort((left, right) => left - right);
  return { 'lone run, p50 ms': delays[Math.floor(delays.length / 2)] ?? NaN, 'lone run, max ms': delays.at(-1) ?? NaN };
}
