/** Moves a prefix between two real clusters under load, with the commands of docs/operations/sizing.md. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { connect, FencepostError } from '../../../src/client/index.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { type FencedLease, memoryFence } from '../../../src/guard/memory.js';
import { endWithTest } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';

const MOVED = ['orders/1', 'orders/2', 'orders/3'];
const STAYS = 'users/1';
const DOMAINS = [...MOVED, STAYS];
const OPTIONS = { ttlMs: 60_000, waitMs: 5_000 };

/** Runs the manual's command with this name, and returns its output. */
async function documented(name: string, variables: Readonly<Record<string, string>>): Promise<string> {
  const [, line = ''] =
    new RegExp(`^ +fencepost (${name} .*)`, 'm').exec(readFileSync('docs/operations/sizing.md', 'utf8')) ?? [];
  const words = line.replace(/"\$(\w+)"/g, (_, variable: string) => variables[variable] ?? '').split(' ');
  return (await fencepost(words).success()).stdout;
}

it('moves a prefix without a lost, stale or rejected update', async () => {
  // The new cluster starts first, so its tokens are the lower ones until it is lifted.
  const west = endWithTest(await ProcessCluster.started({ config: { cluster: 'west' } }));
  const east = endWithTest(await ProcessCluster.started({ config: { cluster: 'east' } }));
  const from = endWithTest(connect({ endpoints: east.endpoints }));
  const to = endWithTest(connect({ endpoints: west.endpoints }));
  const endpoints = { OLD: east.endpoints.join(), NEW: west.endpoints.join() };

  const counters = new Map<string, number>();
  const outcomes = new Set<string>();
  const guard = memoryFence(counters, { observer: ({ outcome }) => outcomes.add(outcome.status) });
  const acknowledged: FencedLease[] = [];
  const increment = async (lease: FencedLease): Promise<void> => {
    const read = await outcomeOf(guard.fenced(lease, (act) => act((data) => data.get(lease.domain) ?? 0)));
    if (read.status !== 'applied') return;
    await sleep(10);
    const written = await outcomeOf(
      guard.fenced(lease, (act) => act((data) => data.set(lease.domain, read.value + 1))),
    );
    if (written.status === 'applied') acknowledged.push(lease);
  };
  const updatesOf = (domain: string): FencedLease[] => acknowledged.filter((lease) => lease.domain === domain);
  const progress = async (domains: readonly string[]): Promise<void> => {
    for (const domain of domains) {
      const goal = updatesOf(domain).length + 10;
      await until(`updates of ${domain}`, () => updatesOf(domain).length >= goal, { more: () => [...outcomes].join() });
    }
  };

  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
  });
  const failures = new Set<string>();
  const work = async (client: typeof from, domain: string): Promise<void> => {
    while (!stop.signal.aborted) {
      await client.withLease(domain, OPTIONS, increment).catch(async (error: unknown) => {
        failures.add(`${domain} ${error instanceof FencepostError ? error.code : String(error)}`);
        await sleep(50);
      });
    }
  };
  // These workers never learn of the move, so only the seal stops them.
  const workers = [...DOMAINS, ...DOMAINS].map((domain) => work(from, domain));
  await progress(DOMAINS);

  await documented('limits', endpoints);
  await until('the leases to end', async () => (await documented('list', endpoints)) === '');
  const formerHolders = MOVED.flatMap((domain) => updatesOf(domain).slice(-1));
  await progress([STAYS]);
  const token = await documented('acquire moves/from', endpoints);
  await documented('acquire moves/to', { ...endpoints, ID: randomUUID(), TOKEN: token.trim() });
  for (const domain of MOVED) guard.allowIssuer(domain, 'west');
  workers.push(...[...MOVED, ...MOVED].map((domain) => work(to, domain)));
  await progress(DOMAINS);
  stop.abort();
  await Promise.all(workers);

  expect([...outcomes]).toEqual(['applied']);
  expect([...failures].sort()).toEqual(MOVED.map((domain) => `${domain} QUOTA_EXCEEDED`));
  for (const domain of DOMAINS) expect(counters.get(domain)).toBe(updatesOf(domain).length);
  for (const lease of formerHolders)
    expect(await outcomeOf(guard.fenced(lease, () => undefined))).toMatchObject({
      status: 'rejected',
      reason: 'issuer',
    });
});
