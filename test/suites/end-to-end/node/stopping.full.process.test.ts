/**
 * Tests SIGTERM: a node drains, transfers leadership, responds to the calls that it accepted, and exits. Durations are
 * reported but have no upper bound.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { ServiceError } from '@grpc/grpc-js';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { connect as connectClient } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { endWithTest } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe, untilReadyz } from '../../../support/processes/http.js';
import { Work } from '../../../support/processes/work.js';
import { fencepost } from '../../../support/processes/package.js';

/** Longer than any test. */
const ENDLESS_DRAIN = ['--drain-ms', '600000'];
/** A node leaves gradually from 250 clients on. */
const CROWD = 260;

let cluster: ProcessCluster;

beforeAll(async () => {
  // A leadership transfer is abandoned after an election timeout, and a slow machine needs more than the default.
  cluster = await ProcessCluster.create({ config: { electionMinMs: 1_300, electionMaxMs: 2_000 } });
});
beforeEach(async () => {
  for (const node of cluster.nodes) if (node.child === undefined) cluster.start(node);
  for (const node of cluster.nodes) await untilReadyz(node);
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Stops a node gracefully. Prints and returns the duration in milliseconds. */
async function stop(node: ProcessNode, what: string): Promise<number> {
  const from = performance.now();
  cluster.signal(node, 'SIGTERM');
  expect(await node.exited, node.log).toBe(0);
  const ms = performance.now() - from;
  console.log(`SIGTERM to exit, ${what}: ${Math.round(ms)} ms`);
  return ms;
}

/** Kills a follower and returns it. */
async function killedFollower(): Promise<ProcessNode> {
  const node = cluster.other(await cluster.untilLeader());
  await cluster.kill(node);
  return node;
}

/** Puts a request into the queue of `domain` through `node`. `told` is the reason with which its call fails. */
async function waiterAt(node: ProcessNode, domain: string) {
  await cluster.callUntilSuccess(node, acquireOf(domain, { ttlMs: 600_000 }));
  const acquire = acquireOf(domain, { ttlMs: 600_000, waitMs: 600_000 });
  const told = cluster.call(node, acquire, 120_000).then(
    ({ answer }) => answer.outcome.type,
    (error: unknown) => (error as ServiceError).metadata.get('fencepost-reason')[0] ?? String(error),
  );
  const get = { type: 'get', domain: acquire.domain, freshness: 'local' } as const;
  await until('a waiter', async () => (await cluster.call(node, get)).answer.queueLength === 1);
  return { told };
}

it('a node reloads on SIGHUP, ignores SIGUSR1 and SIGUSR2, and opens no debugger', async () => {
  const node = await cluster.untilLeader();
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const) {
    cluster.signal(node, signal);
    await until(`the line about ${signal}`, () => node.log.includes(`"signal":"${signal}"`));
  }
  await until('the reload', () => node.log.includes('read the certificates and the access file again'));
  await untilReadyz(node);
  expect(node.log).not.toMatch(/debugger|inspector/i);
});

describe('a node that gets SIGTERM', () => {
  it('causes no client error and no lost lease in a rolling restart under load', async () => {
    await using work = await Work.on(cluster.nodes);
    const first = await cluster.untilLeader();
    for (const node of [first, ...cluster.others(first)]) {
      await work.expectHealthy();
      await stop(node, `${(await cluster.callUntilSuccess(node, { type: 'getStatus' })).answer.role} under load`);
      cluster.start(node);
      await untilReadyz(node);
    }
    await work.expectHealthy();
  });

  it('transfers leadership, and fails a waiting call with SHUTTING_DOWN', async () => {
    const leader = await cluster.untilLeader();
    const { told } = await waiterAt(leader, 'handed-over');
    await stop(leader, 'leader with a waiter');
    expect(await told).toBe('SHUTTING_DOWN');
    await until('the end of its log', () => leader.log.includes('"message":"stopped"'));
    expect(leader.log).toMatch(new RegExp(`"leader":"(?!${leader.name})n\\d","message":"not serving"`));
  });

  it('responds and exits even without a quorum and with idle connections on all its ports', async () => {
    const leader = await cluster.untilLeader();
    const { told } = await waiterAt(leader, 'no-quorum');
    const silent = [leader.clientAddress, leader.peerAddress, leader.httpAddress].map((address) =>
      connect({ host: '127.0.0.1', port: Number(address.split(':')[1]), allowHalfOpen: true }).on(
        'error',
        () => undefined,
      ),
    );
    await Promise.all(silent.map((socket) => once(socket, 'connect')));
    for (const node of cluster.others(leader)) cluster.signal(node, 'SIGSTOP');
    try {
      await stop(leader, 'leader without a quorum');
    } finally {
      for (const node of cluster.others(leader)) cluster.signal(node, 'SIGCONT');
      for (const socket of silent) socket.destroy();
    }
    expect(await told).toMatch(/^(SHUTTING_DOWN|NO_LEADER)$/);
  });

  it('exits cleanly after drainMs, and not before', async () => {
    const node = await killedFollower();
    cluster.start(node, '--drain-ms', '1000');
    await untilReadyz(node);
    expect(await stop(node, 'follower with drainMs 1000')).toBeGreaterThan(950);
  });

  it('is live and serving but not ready while it drains, and exits at once on a SIGINT', async () => {
    const node = await killedFollower();
    cluster.start(node, ...ENDLESS_DRAIN);
    await untilReadyz(node);
    cluster.signal(node, 'SIGTERM');
    await untilReadyz(node, '503 draining: ');
    expect(await probe(node, '/livez')).toBe('200 ok');
    const status = { type: 'getStatus', allMembers: true } as const;
    const { peers } = (await cluster.callUntilSuccess(cluster.other(node), status)).answer;
    expect(peers?.find((peer) => peer.node === node.name)).toMatchObject({ status: { stopping: true } });
    expect((await cluster.callUntilSuccess(node, acquireOf('draining', { ttlMs: 600_000 }))).answer.outcome.type).toBe(
      'granted',
    );
    cluster.signal(node, 'SIGINT');
    expect(await node.exited).toBe('SIGINT');
  });

  it('exits on a second signal even as process 1, which the kernel does not terminate', async (context) => {
    const asProcess1 = ['--pid', '--kill-child'];
    if (spawnSync('unshare', [...asProcess1, 'true']).status !== 0)
      context.skip('no PID namespace: needs unshare and root');
    const node = await killedFollower();
    const words = ['start', '--form', '--config', `${node.dataDir}.json`, ...ENDLESS_DRAIN];
    const unshare = endWithTest(fencepost(words, { wrapper: ['unshare', ...asProcess1] }));
    await untilReadyz(node);
    const parent = String(unshare.process.pid);
    const pid = Number.parseInt(readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8'));
    process.kill(pid, 'SIGTERM');
    await untilReadyz(node, '503 draining: ');
    process.kill(pid, 'SIGTERM');
    expect(await unshare.exited).toBe(143);
  });
});

it('a leader with many clients resigns, sends them away and exits, and their leases stay', async () => {
  const leader = await cluster.untilLeader();
  const leases = [];
  for (let n = 0; n < CROWD; n++) {
    const client = endWithTest(connectClient({ endpoints: [leader.clientAddress] }));
    leases.push(await client.acquire(`crowd/${n}`, { ttlMs: 600_000 }));
  }
  const { told } = await waiterAt(leader, 'crowd/queue');
  const logged = leader.log.length;
  await stop(leader, `a leader with ${CROWD} clients`);
  // The node serves under its successor while its clients leave.
  const successor = await cluster.untilLeader();
  expect(leader.log.slice(logged)).toMatch(new RegExp(`sending the clients.*"leader":"${successor.name}"`, 's'));
  expect(await told).toBe('SHUTTING_DOWN');
  cluster.start(leader);
  await untilReadyz(leader);
  await using observer = connectClient({ endpoints: cluster.endpoints });
  for (const { domain, token } of leases) expect((await observer.get(domain)).lease?.token).toBe(token);
});

it('all nodes stop in turn, also without a majority, and keep their leases when they start in another order', async () => {
  const leader = await cluster.untilLeader();
  const { outcome } = (await cluster.callUntilSuccess(leader, acquireOf('maintenance', { ttlMs: 600_000 }))).answer;
  const { domain, token } = outcome.type === 'granted' ? outcome.lease : expect.unreachable();
  // The leader is the last, so it finds no successor.
  const order = [...cluster.others(leader), leader];
  for (const node of order) await stop(node, `${node.name} of the whole cluster`);
  // The node that stopped first has the oldest log, and waits alone.
  const [first = leader] = order;
  cluster.start(first);
  await untilReadyz(first, '503 ');
  for (const node of cluster.others(first).toReversed()) cluster.start(node);
  for (const node of order) {
    const { answer } = await cluster.callUntilSuccess(node, { type: 'renew', leases: [{ domain, token }] });
    expect(answer.results).toMatchObject([{ type: 'live' }]);
  }
});
