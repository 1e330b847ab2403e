/** The scenarios of `crashGraceMs` and `progressTimeoutMs`. Each checks several rules, because an adapter starts slowly. */
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { buildCommit } from '../../compat/history.js';
import { LAST_RELEASE } from '../../compat/releases.js';
import { Adapter, granted, type HeldLease } from './adapter.js';
import { scheduledJob } from './scheduled-job.js';
import { Stage, type Subject } from './stage.js';

const TERMS = { ttlMs: 300_000, waitMs: 0 };
const GRACE_MS = 1_000;
/** For a limit that a live client must meet on a busy machine. */
const AMPLE_MS = 3_000;
/** A wait must fail before the first regular renewal. */
const PROMPTLY = { limitMs: 60_000 };

function routeOf({ links }: Stage): string {
  const endpoints = links.map(({ address }) => address);
  return createHash('sha256').update(endpoints.sort().join()).digest('hex');
}

/** Opens a lifeline on the adapter's route, but past its proxies. A grace needs it, and it ends with its node. */
export async function witness(route: string, cluster: ProcessCluster): Promise<void> {
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false };
  const call = request(`http://${cluster.node().apiAddress}/fencepost.v1.LeaseService/Lifeline`, options);
  call.on('error', () => undefined).end(JSON.stringify({ id: randomUUID(), number: 1, route }));
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  expect(String(await once(response, 'data'))).toContain('"header"');
}

/** Waits for the next request of a lifeline. */
async function untilLifeline(stage: Stage): Promise<void> {
  for (const link of stage.links) link.hasCarried = false;
  for (const link of stage.links) link.lookFor(routeOf(stage));
  await stage.adapter.until('a lifeline', () => stage.links.some(({ hasCarried }) => hasCarried), PROMPTLY);
}

async function hold(stage: Stage, crashGraceMs: number): Promise<HeldLease> {
  await stage.warmUp();
  const acquire = stage.adapter.send('acquire', { domain: stage.domain, ...TERMS, crashGraceMs });
  await untilLifeline(stage);
  return granted(acquire);
}

async function expectKept(stage: Stage, lease: HeldLease): Promise<void> {
  expect(await stage.token(), 'a live holder must keep its lease').toBe(lease.token);
  await until('the end of the jeopardy', async () => (await stage.adapter.check(lease)).state === 'held', PROMPTLY);
}

async function pauseAndKill(stage: Stage, cluster: ProcessCluster): Promise<void> {
  const { adapter, observer, domain } = stage;
  await witness(routeOf(stage), cluster);
  const lease = await hold(stage, GRACE_MS);
  adapter.signal('SIGSTOP');
  await sleep(1.5 * GRACE_MS);
  adapter.signal('SIGCONT');
  await expectKept(stage, lease);
  await adapter.kill();
  await observer.acquire(domain, { waitMs: PROMPTLY.limitMs });
  expect(await observer.verify(domain, lease.token)).toMatchObject({ ended: { reason: 'expired', by: 'lifeline' } });
}

async function brokenConnection(stage: Stage, cluster: ProcessCluster): Promise<void> {
  const { adapter, links } = stage;
  await witness(routeOf(stage), cluster);
  const lease = await hold(stage, AMPLE_MS);
  for (const link of links) link.reset();
  await untilLifeline(stage);
  await sleep(AMPLE_MS + 500);
  await expectKept(stage, lease);

  await Promise.all(links.map((link) => link.refuse()));
  for (const link of links) link.reset();
  await stage.untilFree();
  expect(await adapter.check(lease)).toMatchObject({ state: 'jeopardy' });
  await Promise.all(links.map((link) => link.listen()));
  await adapter.until(
    'the cause',
    () => adapter.reportedLoss(lease) && adapter.stderr.includes('crash grace'),
    PROMPTLY,
  );
}

async function hungHolder(stage: Stage): Promise<void> {
  const { adapter, observer, domain } = stage;
  await stage.warmUp();
  const acquire = (name: string) =>
    granted(adapter.send('acquire', { domain: name, ...TERMS, progressTimeoutMs: AMPLE_MS }));
  const [busy, hung] = [await acquire(domain), await acquire(`${domain}/hung`)];
  const cooling = { domain: `${domain}/cooling`, ttlMs: 3_000, waitMs: 0, coolDownMs: 1, progressTimeoutMs: 500 };
  const cooled = await granted(adapter.send('acquire', cooling));
  await until('the timeout', async () => {
    await adapter.send('progress', { target: busy.id }).result();
    return adapter.reportedLoss(hung);
  });
  await expectKept(stage, busy);
  expect((await adapter.send('progress', { target: hung.id }).result()).error).toBeUndefined();
  expect(await adapter.check(hung)).toMatchObject({ state: 'lost' });
  await stage.untilFree(`${domain}/hung`);
  await adapter.until('the warning', () => /progress\(\)/i.test(adapter.stderr));
  // Only a lease that is neither renewed nor released expires.
  await stage.untilFree(cooling.domain);
  expect(await observer.verify(cooling.domain, cooled.token)).toMatchObject({ ended: { reason: 'expired' } });
}

async function hungShard({ adapter, observer, domain: name }: Stage): Promise<void> {
  const worker = adapter.send('group', { name, shards: 1, ttlMs: 6_000, progressTimeoutMs: 500 });
  const { token } = await adapter.until('the work', () => adapter.events(worker)[0]);
  // The work returns cleanly at its signal, and that must not hide the failure.
  await until('the failure mark', async () => (await observer.list(`${name}/failing/`).next()).done !== true);
  await adapter.until('the report', () => /progress\(\)/i.test(adapter.stderr));
  const successor = await observer.acquire(`${name}/shards`, { waitMs: PROMPTLY.limitMs });
  expect(successor.token).toBeGreaterThan(BigInt(token ?? ''));
  expect(worker.response(), 'the worker must stay in its group').toBeUndefined();
}

async function idleShards({ adapter, observer, domain }: Stage): Promise<void> {
  await Promise.all(
    ['returns', 'fails'].map(async (work) => {
      const name = `${domain}/${work}`;
      adapter.send('group', { name, shards: 1, ttlMs: TERMS.ttlMs, progressTimeoutMs: AMPLE_MS, work });
      await until('the shard', async () => (await observer.list(`${name}/shards`).next()).done !== true);
    }),
  );
  await sleep(AMPLE_MS + 500);
  expect(adapter.stderr).not.toMatch(/progress\(\)/i);
}

export const TAKEOVER = [
  { rule: 'a paused holder keeps its lease, and a killed one is replaced', scenario: pauseAndKill },
  { rule: 'a short break is resumed, and a long one reports its cause', scenario: brokenConnection },
  { rule: 'only progress keeps a lease', scenario: hungHolder },
  { rule: 'a hung shard fails and moves', scenario: hungShard },
  { rule: 'work that has returned or failed does not hang', scenario: idleShards },
  { rule: 'a run without a wait replaces a killed holder', scenario: scheduledJob },
];

/** All clients share one restart. With a single node, it hits every lifeline. */
export async function nodeRestart(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const stages = await Promise.all(subjects.map((subject) => Stage.start(cluster, subject)));
  try {
    const held = await Promise.all(stages.map(async (stage) => ({ stage, lease: await hold(stage, GRACE_MS) })));
    await cluster.kill(cluster.node());
    cluster.start(cluster.node());
    await Promise.all([cluster.untilAllServe(), ...stages.map(untilLifeline)]);
    await Promise.all(
      held.map(async ({ stage, lease }) => {
        await witness(routeOf(stage), cluster);
        await sleep(1.5 * GRACE_MS);
        await expectKept(stage, lease);
      }),
    );
  } finally {
    await Promise.all(stages.map((stage) => stage[Symbol.asyncDispose]()));
  }
}

/** A cluster of the last release is held at a version that has neither lifelines nor shared leases. */
export async function oldCluster(subjects: readonly Subject[]): Promise<void> {
  const { root } = await buildCommit(LAST_RELEASE.commit);
  await using cluster = await ProcessCluster.create({ nodes: 1, package: root, config: { maxClusterVersion: 4 } });
  cluster.start(cluster.node(), '--api-address', cluster.node().apiAddress);
  await cluster.untilAllServe();
  await Promise.all(
    subjects.map(async (subject) => {
      await using stage = await Stage.start(cluster, subject);
      const { adapter, domain, links } = stage;
      await hold(stage, GRACE_MS);
      await granted(adapter.send('acquire', { domain: `${domain}/2`, ...TERMS, crashGraceMs: GRACE_MS }));
      for (const link of links) link.hasCarried = false;
      await sleep(1_000);
      expect(
        links.some(({ hasCarried }) => hasCarried),
        'a rejected lifeline must pause',
      ).toBe(false);
      const reader = await adapter.send('acquire', { domain: `${domain}/3`, ...TERMS, shared: true }).result();
      expect(reader.message).toContain('shared needs cluster version 5');
      adapter.process.stdin?.end();
      expect((await adapter.result()).stderr.match(/relies on its TTL/g), subject.command.join(' ')).toHaveLength(1);
    }),
  );
}

/** A second adapter is the successor and the only witness, so both lifelines must pass TLS and authentication. */
export async function secureSuccessor(stage: Stage, { command }: Subject, variables: object): Promise<void> {
  const terms = { domain: stage.domain, ...TERMS, waitMs: PROMPTLY.limitMs, crashGraceMs: GRACE_MS };
  await granted(stage.adapter.send('acquire', terms));
  const endpoints = stage.links.map(({ address }) => address);
  await using successor = await Adapter.start(command, endpoints, variables);
  const waiting = successor.send('acquire', terms);
  await stage.untilQueued();
  await stage.adapter.kill();
  await granted(waiting);
}
