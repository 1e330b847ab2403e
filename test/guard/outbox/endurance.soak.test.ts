/** Looks for leaks in processes that live through many faults. `test/guard/README.md` explains the report. */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { goMissing } from '../../suites/clients/go/toolchain.js';
import type { Child } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { javaMissing } from '../../suites/clients/java/toolchain.js';
import { pythonMissing } from '../../suites/clients/python/environment.js';
import { hexId, pick, stream } from '../../suites/sim/random.js';
import { until } from '../../support/until.js';
import { handOff, pauseHolder, startClients } from './churn.js';
import { faultsOf } from './faults.js';
import { formatTrend, type Sample, trendsOf, type Usage } from './growth.js';
import { Producers } from './producers.js';
import { type Route, startRoute, TTL_MS } from './route.js';
import { diskMiB, REPORTS_HEAP, usageOf, usageWithHeap } from './usage.js';

const MINUTES = Number(process.env['FENCEPOST_ENDURANCE_MINUTES'] ?? 60);
const ROUND_MS = 30_000;
/** The pause between the steps of a lane, which keeps the whole test near half a core. */
const PACE_MS = 500;
const FOLDER = join(ROOT, '.cache/endurance');
/** The faults kill only these processes, whose memory therefore starts afresh. */
const RESTARTED = ['n3', 'receiver'];

const random = stream(1, 'endurance');

function faultsAround(route: Route, dispatchers: Child[], receivers: Child[]): (() => Promise<unknown>)[] {
  const { cluster, proxies, pool } = route;
  const { pauseSender, killReceiver } = faultsOf(route, dispatchers, receivers);
  return [
    pauseSender,
    killReceiver,
    async function pauseLeader() {
      const leader = await cluster.untilLeader();
      cluster.signal(leader, 'SIGSTOP');
      await until('another leader', () => cluster.leader(cluster.others(leader)));
      cluster.signal(leader, 'SIGCONT');
    },
    async function killNode() {
      await cluster.kill(cluster.node(2));
      cluster.start(cluster.node(2));
      await cluster.untilAllServe();
    },
    async function disconnect() {
      for (const proxy of proxies) proxy.partition();
      await sleep(TTL_MS);
      for (const proxy of proxies) {
        proxy.reset();
        proxy.heal();
      }
      await pool.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'");
    },
  ];
}

/** At the lanes' pace, a node's log, histories and finished requests would take hours to fill and to turn over. */
async function burst({ cluster }: Route, cycles: number): Promise<void> {
  await using client = connect({ endpoints: cluster.endpoints });
  let left = cycles;
  const lane = async (): Promise<void> => {
    while (left-- > 0) await (await client.acquire(`burst/${hexId(random)}/job`, { ttlMs: 60_000 })).release();
  };
  await Promise.all(Array.from({ length: 200 }, lane));
}

/** Repeats each step in a lane of its own until `end` settles. */
async function repeatUntil(end: Promise<unknown>, steps: readonly (() => Promise<void>)[]): Promise<void> {
  let running = true;
  const lanes = steps.map(async (step) => {
    while (running) await step().then(() => sleep(PACE_MS));
  });
  await Promise.all([end.finally(() => (running = false)), ...lanes]);
}

async function measure(
  { cluster, database }: Route,
  children: ReadonlyMap<string, Child | undefined>,
): Promise<Sample> {
  const sample: Record<string, Usage> = {};
  for (const node of cluster.nodes)
    sample[node.name] = { ...(await usageWithHeap(node.child, () => node.log)), diskMiB: await diskMiB(node.dataDir) };
  for (const [name, child = expect.unreachable()] of children) {
    expect(child.exit, `${name}: ${child.stderr.slice(-2_000)}`).toBeUndefined();
    sample[name] = await usageWithHeap(child.process, () => child.stderr);
  }
  // `base` has the tables. PostgreSQL itself limits its write-ahead log.
  return {
    ...sample,
    database: { ...(await usageOf(database.pid)), diskMiB: await diskMiB(join(database.dataDir, 'base')) },
  };
}

it('no process keeps growing, and the payments stay exact', { timeout: (MINUTES + 20) * 60_000 }, async (context) => {
  const missing = pythonMissing ?? goMissing ?? javaMissing;
  if (missing !== undefined) context.skip(missing);
  const route = await startRoute(context, 3, { config: { historyBytes: 2 ** 20 }, variables: REPORTS_HEAP });
  await route.migrate();
  // The memory of Go's race detector grows by itself.
  const go = { race: false };
  const producers = await Producers.start(route, go);
  await burst(route, 200_000);
  const named = await startClients(route, go);
  const clients = Object.values(named);
  const receivers = [await route.startReceiver()];
  const dispatchers = Array.from({ length: 2 }, route.startDispatcher);
  const faults = faultsAround(route, dispatchers, receivers);
  const children = new Map<string, Child | undefined>([
    ...['TypeScript', 'Python', 'Go', 'Java'].map((name, at) => [`${name} producer`, producers.adapters[at]] as const),
    ...Object.entries(named).map(([name, client]) => [`${name} client`, client] as const),
    ...dispatchers.map((dispatcher, at) => [`dispatcher ${at + 1}`, dispatcher] as const),
  ]);
  const samples: Sample[] = [];
  const totals = { payments: 0, handoffs: 0, failedHandoffs: 0 };
  const report = (): string =>
    [
      `${samples.length} rounds, ${JSON.stringify(totals)}`,
      'The median of each quarter:',
      ...trendsOf(samples).map(formatTrend),
      '',
    ].join('\n');
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(join(FOLDER, 'samples.jsonl'), '');

  const end = performance.now() + MINUTES * 60_000;
  for (let round = 0; round < faults.length || performance.now() < end; round++) {
    producers.domains = Array.from({ length: 50 }, (_, at) => `accounts/${round}/${at}`);
    const fault = faults[round % faults.length] ?? expect.unreachable();
    const errors: object[] = [];
    const strike = async (): Promise<void> => {
      await until('traffic', () => route.received().length > 0, { everyMs: 100 });
      const holder = pick(random, clients);
      const others = clients.filter((client) => client !== holder);
      await Promise.all([
        fault(),
        producers.pausePastTtl(random, pick(random, producers.adapters)),
        pauseHolder(holder, pick(random, others), `paused/${round}`),
      ]);
    };
    await repeatUntil(Promise.all([strike(), sleep(ROUND_MS)]), [
      ...Array.from({ length: 2 }, () => () => producers.produce(random, 1)),
      ...clients.map((client) => async () => {
        const error = await handOff(random, client, clients);
        if (error !== undefined) errors.push(error);
        totals[error === undefined ? 'handoffs' : 'failedHandoffs']++;
      }),
    ]);
    await until('an empty outbox', route.isEmpty, { everyMs: 100, limitMs: 300_000 });
    totals.payments += (await producers.verify()).received.length;

    await burst(route, 3_000);
    await producers.forget();
    await route.pool.query("select fencing.prune('accounts/', '1 minute', 'endurance')");
    for (const client of clients) {
      expect(await client.send('forget', {}).result()).not.toHaveProperty('error');
      client.forgetMessages();
    }
    const sample = await measure(route, children.set('receiver', receivers[0]));
    samples.push(sample);
    appendFileSync(
      join(FOLDER, 'samples.jsonl'),
      `${JSON.stringify({ at: new Date(), fault: fault.name, ...totals, errors, sample })}\n`,
    );
    writeFileSync(join(FOLDER, 'report.txt'), report());
  }

  expect(totals.handoffs).toBeGreaterThan(0);
  process.stdout.write(report());
  expect(totals.failedHandoffs).toBeLessThan(totals.handoffs / 10);
  const leaks = trendsOf(samples).filter(
    ({ name, resource, grows }) => grows && (resource === 'diskMiB' || !RESTARTED.includes(name)),
  );
  expect(leaks.map(formatTrend)).toEqual([]);
});
