/** The commands of the troubleshooting page explain five incidents, after many other grants and a rolling restart. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { type Client, connect } from '../../../src/client/index.js';
import { samplesOf } from '../../support/samples.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';

/** `npm run soak` makes a million. */
const GRANTS = Number(process.env['FENCEPOST_HISTORY_GRANTS'] ?? 100_000);
const PAGE = readFileSync('docs/operations/troubleshooting.md', 'utf8');
const LONG = { ttlMs: 120_000, waitMs: 3_600_000 };

/** Grants and releases a new domain each time, under a sibling of the incidents' prefixes. */
async function flood(client: Client, from: number, to: number): Promise<void> {
  let next = from;
  const work = async () => {
    while (next < to) await (await client.acquire(`app/orders/${next++}`, LONG)).release();
  };
  await Promise.all(Array.from({ length: 512 }, work));
}

it('explains each incident with one command', { timeout: 1_500_000 }, async () => {
  // The history is too small for the flood, so the incidents must also survive its pruning.
  await using cluster = await ProcessCluster.started({
    config: { historyBytes: 2 * GRANTS, monitoredDomains: ['app/nightly', 'app/report'] },
  });
  const env = { FENCEPOST_ENDPOINTS: cluster.endpoints.join(), TZ: 'UTC' };
  const run = async (...words: string[]) => (await fencepost(words, { env }).success()).stdout;
  const explain = (incident: string, values: Record<string, string> = {}) => {
    const [, command = ''] = new RegExp(`^\\| ${incident}\\. +\\| \`fencepost (.+?)\``, 'm').exec(PAGE) ?? [];
    return run(...command.split(' ').map((word) => values[word] ?? word));
  };
  const worker = (holder: string) => connect({ endpoints: cluster.endpoints, holder });
  await using orders = worker('orders');
  await using cron = worker('cron');
  await using hung = worker('hung');
  await using left = worker('left');
  await using right = worker('right');
  const queue = (client: Client, domain: string) => void client.acquire(domain, LONG).catch(() => undefined);

  const words = ['lock', 'app/ledger', '--holder', 'sleeper', '--ttl', '3s'];
  const paused = fencepost(words, { env });
  onTestFinished(() => paused.kill());
  const [staleToken] = await paused.untilOutput(/\d{16}/);
  paused.signal('SIGSTOP');
  await (await cron.acquire('app/ledger', LONG)).release();

  const forced = await cron.acquire('app/import', LONG);
  const heldAt = new Date().toISOString();
  await run('force-release', 'app/import', String(forced.token), '--note', 'wrong input file');
  await (await orders.acquire('app/import')).release();

  const beforeIncidents = Date.now();
  await (await cron.acquire('app/nightly')).release();

  await hung.acquire('app/report', LONG);
  for (const client of [cron, orders]) queue(client, 'app/report');

  await Promise.all([left.acquire('app/accounts/a', LONG), right.acquire('app/accounts/b', LONG)]);
  queue(left, 'app/accounts/b');
  queue(right, 'app/accounts/a');
  await until('the waiters', async () => (await run('list', '--waiting')).match(/^app/gm)?.length === 3);
  const afterIncidents = Date.now();

  // Each node misses a part of the flood, and catches up from the log or a snapshot.
  const part = GRANTS / 10;
  for (const [at, node] of cluster.nodes.entries()) {
    await flood(orders, 3 * at * part, (3 * at + 2) * part);
    cluster.signal(node, 'SIGTERM');
    await until(`${node.name} to stop`, () => node.child === undefined);
    await flood(orders, (3 * at + 2) * part, (3 * at + 3) * part);
    cluster.start(node);
    await until(`${node.name} to be ready`, () =>
      fetch(`http://${node.httpAddress}/readyz/voter`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  }
  await flood(orders, 9 * part, GRANTS);

  const check = expect.soft;
  check(await run('history', 'app/orders/0')).toMatch(/^Unknown.*\nGap: .*pruned/);
  check(await explain('A guard rejected a worker', { DOMAIN: 'app/ledger', TOKEN: staleToken })).toMatch(
    /^DOMAIN.*\napp\/ledger +\d+ +sleeper .* expired\n$/,
  );
  check(await explain('A lease was taken away', { DOMAIN: 'app/import', TIME: heldAt })).toMatch(
    /DOMAIN.*\napp\/import +\d+ +cron .* force-released by \S+: wrong input file\n$/,
  );
  check(await explain('Workers wait for one holder')).toMatch(/^DOMAIN.*\napp\/report +\d+ +hung .* 2 +\w+\n/);
  const waits = await explain('Workers wait for each other');
  check(waits).toMatch(/accounts\/a +\d+ +left .*possible deadlock.*accounts\/b/);
  check(waits).toMatch(/accounts\/b +\d+ +right .*possible deadlock.*accounts\/a/);
  // Without a gap, the one tenure proves that no later run took place.
  check(await explain('A job did not run', { DOMAIN: 'app/nightly' })).toMatch(
    /^DOMAIN.*\napp\/nightly +\d+ +cron .* released\n$/,
  );

  const gauges = ['since_grant', 'vacancy'].map((name) => `domain_${name}_seconds{domain="app/nightly"}`);
  gauges.push(...['hold_age', 'oldest_wait'].map((name) => `domain_${name}_seconds{domain="app/report"}`));
  for (const { name, httpAddress } of cluster.nodes)
    await until(`the gauges of ${name} to count from the incidents`, async () => {
      const asked = Date.now();
      const samples = samplesOf(await (await fetch(`http://${httpAddress}/metrics`)).text());
      const ages = gauges.map((gauge) => (samples[gauge] ?? NaN) * 1_000);
      return ages.every((ms) => asked - ms <= afterIncidents && Date.now() - ms >= beforeIncidents);
    });
});
