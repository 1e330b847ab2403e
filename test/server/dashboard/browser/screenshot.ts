/** Takes the README's screenshot of a real cluster under a small, varied load. `npm run docs:screenshot` runs it. */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../../../src/client/index.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { openTab } from './browser.js';

const FILE = 'docs/operations/dashboard.png';
const LOAD_MS = 40_000;
const CONTESTED = 'billing/invoice-run';

const STEADY = [
  ['backups/postgres-main', 'backup-agent-2', 600_000],
  ['cron/send-reminders', 'scheduler-5c8d/pid-1', 60_000],
  ['deploy/checkout', 'ci-runner-14', 120_000],
  ['leader/search-indexer', 'indexer-0', 10_000],
  ['migrations/orders-db', 'migrate-job-x7k2p', 30_000],
  ...['ap', 'eu', 'us'].map((region, at) => [`orders/${region}`, `orders-7f9c/pid-${12 + at}`, 15_000] as const),
  ...Array.from({ length: 240 }, (_, at) => [`shards/${at}`, `ingest-${at % 6}`, 9_000 + 50 * at] as const),
] as const;

/** Runs the workers until `signal` aborts. They keep their last leases, which end when their clients close. */
async function work(clientOf: (holder: string) => Client, signal: AbortSignal): Promise<void> {
  for (const [domain, holder, ttlMs] of STEADY) await clientOf(holder).acquire(domain, { ttlMs });
  const waitMs = 600_000;
  const billing = async (holder: string, at: number): Promise<void> => {
    const metadata = { region: 'eu-west-1', build: '4.18.2' };
    for (let turn = 0; !signal.aborted; turn++) {
      const lease = await clientOf(holder).acquire(CONTESTED, { ttlMs: 6_000, waitMs, metadata });
      await sleep(2_500 + 900 * ((at + 2 * turn) % 4));
      if (at === 1 && turn === 1) await clientOf('ops').forceRelease(CONTESTED, lease.token, 'stuck on a batch');
      else await lease.release();
    }
  };
  const jobs = async (worker: number): Promise<void> => {
    for (let job = 0; !signal.aborted; job++) {
      const lease = await clientOf(`worker-${worker}`).acquire(`tasks/resize/${worker}${job}`);
      await sleep(140 + 90 * Math.sin(performance.now() / 3_000));
      await lease.release();
    }
  };
  await Promise.allSettled([
    ...['billing-6d4f/pid-31', 'billing-9b2e/pid-27', 'billing-c81a/pid-19'].map(billing),
    ...[1, 2, 3, 4, 5, 6].map(jobs),
    ...[15, 16, 17].map((runner) => clientOf(`ci-runner-${runner}`).acquire('deploy/checkout', { waitMs })),
  ]);
}

/** Writes the screenshot. */
export async function main(_: readonly string[], say: (line: string) => void): Promise<number> {
  await using cluster = await ProcessCluster.started({ config: { cluster: 'shop' } });
  const leader = await cluster.untilLeader();
  const clients = new Map<string, Client>();
  const clientOf = (holder: string): Client => {
    const client = clients.get(holder) ?? connect({ endpoints: [leader.clientAddress], holder });
    clients.set(holder, client);
    return client;
  };
  const stop = new AbortController();
  const working = work(clientOf, stop.signal);
  try {
    await sleep(LOAD_MS);
    const viewport = { width: 1366, height: 1104 };
    await using tab = await openTab(`http://${leader.apiAddress}/#domain=${CONTESTED}`, { viewport });
    await tab.untilText('#history', /force-released/);
    await tab.untilText('#lease-rows', /orders/);
    // The panels are refreshed separately, so they may disagree in the first second after a handoff.
    await tab.untilText('.tenures tbody tr', /^.* [12]\.\d s held\n/);
    await tab.page.screenshot({ path: FILE });
    execFileSync('optipng', ['-quiet', FILE]);
    say(`Wrote ${FILE}.`);
    return 0;
  } finally {
    stop.abort();
    await Promise.all([...clients.values()].map((client) => client.close()));
    await working;
  }
}
