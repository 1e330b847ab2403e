/** The scenarios of a client among many others. */
import { once } from 'node:events';
import { request } from 'node:http';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { POLL_TIMEOUT_MS } from '../../../../src/base/protocol-times.js';
import { type Client, connect } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { granted } from './adapter.js';
import { keepsSlowConnections, renewsPastDeadConnections, waitsPastDeadConnections } from './fleet-connections.js';
import { HOUR } from './long-calls.js';
import { Stage, type Subject } from './stage.js';

/** These give a pace of 2.4 s at each node, and polls of 6 s. */
const WATCHES = 300;
const WAITERS = 900;
/** A client joins one queue once per commit. On a busy machine, a single queue would take minutes to fill. */
const QUEUES = 30;

/** The scenarios share one crowded cluster. Each client runs them with three endpoints, and with a single one. */
export async function largeFleet(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.started();
  await using crowd = connect({ endpoints: cluster.endpoints });
  await Promise.all(Array.from({ length: QUEUES }, (_, at) => fillQueue(crowd, `crowd/${at}`)));
  for (const { apiAddress } of cluster.nodes)
    await Promise.all(Array.from({ length: WATCHES }, () => watchAt(apiAddress)));

  const runs: { stage: Stage; balanced: boolean; name: string }[] = [];
  try {
    // The start of one adapter must not slow down the scenario of another.
    for (const subject of subjects)
      for (const balanced of [false, true]) {
        const program = subject.command.slice(-2).map((word) => basename(word));
        const name = `${program.join(' ')} with ${balanced ? 'one endpoint' : 'three endpoints'}`;
        runs.push({ stage: await Stage.start(cluster, subject, { balanced }), balanced, name });
      }
    const failures: string[] = [];
    await Promise.all(
      runs.map(({ stage, balanced, name }) =>
        inCrowd(stage, balanced).catch((error: unknown) => failures.push(`${name}: ${String(error)}`)),
      ),
    );
    expect(failures, failures.join('\n')).toEqual([]);
    const stages = runs.filter(({ balanced }) => !balanced).map(({ stage }) => stage);
    await absentWaiters(cluster, stages);
  } finally {
    await Promise.all(runs.map(({ stage }) => stage[Symbol.asyncDispose]()));
  }
}

async function fillQueue(crowd: Client, domain: string): Promise<void> {
  const length = WAITERS / QUEUES;
  await crowd.acquire(domain, HOUR);
  for (let n = 0; n < length; n++) crowd.acquire(domain, HOUR).catch(() => undefined);
  await until('the waiters', async () => (await crowd.get(domain)).queueLength === length, { everyMs: 250 });
}

async function inCrowd(stage: Stage, balanced: boolean): Promise<void> {
  await keepsSlowConnections(stage, balanced);
  await renewsPastDeadConnections(stage);
  await waitsPastDeadConnections(stage);
  // A client with one endpoint makes no checks.
  if (!balanced) await keepsPace(stage);
}

/** A waiter sends neither a check nor a poll for longer than it ever would alone. It also outlasts a reconnection. */
async function keepsPace(stage: Stage): Promise<void> {
  const { adapter, observer, links, domain } = stage;
  for (const link of links) link.reset();
  const rival = await observer.acquire(domain, HOUR);
  const waiting = adapter.send('acquire', { domain, ...HOUR });
  await stage.untilQueued();
  let quietSince = performance.now();
  for (const link of links) link.lookFor(domain);
  await until('the waiter to slow down', async () => {
    await sleep(100);
    if (links.some((link) => link.hasCarried)) quietSince = performance.now();
    for (const link of links) link.hasCarried = false;
    return performance.now() - quietSince > POLL_TIMEOUT_MS;
  });
  for (const link of links) link.reset();
  await rival.release();
  await granted(waiting);
}

/** Each client waits, and is cut off when the leader crashes. Its domain must go to a waiter that is connected. */
async function absentWaiters(cluster: ProcessCluster, stages: readonly Stage[]): Promise<void> {
  const prepare = async (stage: Stage): Promise<() => Promise<void>> => {
    const { adapter, observer, links } = stage;
    const domain = `${stage.domain}/absent`;
    const rival = await observer.acquire(domain, HOUR);
    const absent = adapter.send('acquire', { domain, ...HOUR });
    await stage.untilQueued(domain);
    return async () => {
      await rival.release();
      const present = await observer.acquire(domain, { ...HOUR, waitMs: 0 });
      for (const link of links) link.heal();
      await present.release();
      expect((await granted(absent)).token).toBeGreaterThan(present.token);
    };
  };
  const checks = await Promise.all(stages.map(prepare));
  const leader = await cluster.untilLeader();
  for (const link of stages.flatMap(({ links }) => links)) {
    link.partition();
    // A follower would pass an open poll on to the next leader.
    link.reset();
  }
  await cluster.kill(leader);
  await Promise.all(checks.map((check) => check()));
}

/** Opens a watch that ends with its node. */
async function watchAt(address: string): Promise<void> {
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false };
  const watch = request(`http://${address}/fencepost.v1.LeaseService/Watch`, options, (response) => response.resume());
  await once(watch.on('error', () => undefined).end('{"prefix":"nothing/"}'), 'response');
}
