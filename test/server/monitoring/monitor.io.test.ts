/** The HTTP port uses a real socket here, and reports on a replica that runs in virtual time. */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { MemberChange } from '../../../src/base/api.js';
import type { NodeId } from '../../../src/base/ids.js';
import { DISK_TEST_MS, EVIDENCE_WAIT_MS } from '../../../src/base/verdict.js';
import { fetchVerdicts } from '../../../src/cli/kubernetes/verdicts.js';
import { createHttpServer } from '../../../src/server/monitoring/http-server.js';
import type { Event } from '../../../src/core/replica/types.js';
import { createLog } from '../../../src/server/log/log.js';
import { Monitor } from '../../../src/server/monitoring/monitor.js';
import { freePorts } from '../../../src/testing/processes/ports.js';
import { probe } from '../../support/processes/http.js';
import { acquireOf } from '../../core/replica/helpers.js';
import { scene } from '../../core/replica/waiters/kit.js';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import { poolOf } from '../../support/pools.js';
import { samplesOf } from '../../support/samples.js';

const freeAddress = async () => `127.0.0.1:${(await freePorts(1)).join()}`;

/** Gives a node of `cluster` an HTTP port. Returns a function that fetches a page from it. */
async function monitored(cluster: MemoryCluster, name: string, address?: string, stopping = false) {
  const httpAddress = address ?? (await freeAddress());
  const monitor = new Monitor(httpAddress, poolOf('http'), 'test', createLog('error', {}), () => ({
    waitingFor: [],
    stopping,
  }));
  const unreachable = () => Promise.reject(new Error('unreachable'));
  const peers = {
    status: unreachable,
    hash: unreachable,
    history: unreachable,
    historyBlock: unreachable,
    reportDivergence: unreachable,
  };
  const dispatch = (event: Event) => {
    cluster.dispatchTo(cluster.node(name), event);
    cluster.run(100).catch((error: unknown) => expect.fail(String(error)));
  };
  monitor.attach({ context: cluster.replica(name).context, dispatch }, peers, ({ reason }) => expect.fail(reason), {
    dataDir: '',
    historyBytes: 0,
    monitoredDomains: [],
  });
  const dispatchTo = cluster.dispatchTo.bind(cluster);
  cluster.dispatchTo = (node, event) => {
    if (node.member.node === name) monitor.observe(event);
    dispatchTo(node, event);
  };
  await monitor.listen();
  onTestFinished(() => monitor.close());
  return (path: string) => probe({ httpAddress }, path);
}

describe('/verdicts', () => {
  const podAt = (name: string, containerPort = 0) => ({
    metadata: { name, uid: name, labels: {} },
    spec: { containers: [{ ports: [{ name: 'http', containerPort }] }] },
    status: { conditions: [], podIP: '127.0.0.1' },
  });

  it("gives the updater and the metrics the leader's verdicts", async () => {
    const { cluster, leader, followers } = await scene();
    const [leading, following] = await freePorts(2);
    const page = await monitored(cluster, leader, `127.0.0.1:${String(leading)}`);
    await monitored(cluster, followers[0], `127.0.0.1:${String(following)}`);
    cluster.kill(followers[1]);
    await cluster.run(EVIDENCE_WAIT_MS);
    const pods = [podAt(followers[0], following), podAt(leader, leading)];
    expect(Object.fromEntries(await fetchVerdicts(pods, (warning) => expect.fail(warning)))).toMatchObject({
      [leader]: { condition: 'working' },
      [followers[0]]: { condition: 'working' },
      [followers[1]]: { condition: 'silent' },
    });
    expect(await page('/metrics')).toContain(`fencepost_member_working{member="${followers[0]}"} 1`);
    expect(await page('/metrics')).toContain(`fencepost_member_working{member="${followers[1]}"} 0`);
    await expect(fetchVerdicts(pods.slice(0, 1), (warning) => expect.fail(warning))).rejects.toThrow('no member leads');
  });

  it("gives the updater the age of the leader's evidence", async () => {
    const { cluster, leader, followers } = await scene({ options: { diskTestMs: DISK_TEST_MS } });
    const [port] = await freePorts(1);
    await monitored(cluster, leader, `127.0.0.1:${String(port)}`);
    await cluster.run(EVIDENCE_WAIT_MS);
    const verdicts = await fetchVerdicts([podAt(leader, port)], (warning) => expect.fail(warning));
    expect(verdicts.get(leader)?.evidenceAgeMs).toBeLessThan(2 * DISK_TEST_MS);
    // This cluster has no echoes, so the leader never has evidence about a link.
    expect(verdicts.get(followers[0])?.condition).toBe('working');
    expect(verdicts.get(followers[0])?.evidenceAgeMs).toBeGreaterThan(EVIDENCE_WAIT_MS);
  });

  it('tells the updater that the node is shutting down', async () => {
    const { cluster, leader } = await scene();
    const [port] = await freePorts(1);
    await monitored(cluster, leader, `127.0.0.1:${String(port)}`, true);
    const verdicts = fetchVerdicts([podAt(leader, port)], (warning) => expect.fail(warning));
    await expect(verdicts).rejects.toThrow(`${leader} is shutting down`);
  });

  it('makes the updater wait if it cannot reach the port', async () => {
    const verdicts = fetchVerdicts([podAt('n1', (await freePorts(1))[0])], (warning) => expect.fail(warning));
    await expect(verdicts).rejects.toThrow('/verdicts cannot be read from n1');
  });
});

describe('/readyz', () => {
  it('returns 503 while a follower that knows its leader is far behind, and 200 once it has caught up', async () => {
    const { cluster, leader, followers } = await scene({ options: { maxAppendBytes: 1_000 } });
    const page = await monitored(cluster, followers[0]);
    const { context } = cluster.replica(followers[0]);
    await cluster.run(100);
    cluster.partition(leader, followers[0]);
    for (let at = 0; at < 1_500; at++) cluster.call(leader, acquireOf(`d/${at}`, { ttlMs: 60_000 }));
    await cluster.run(2_000);
    expect(await page('/readyz')).toMatch(/^503 quorum: /);
    cluster.heal();
    await cluster.until('the first entries', () => context.lease.leases.size > 0);
    const lag = 1_500 - context.lease.leases.size;
    expect(await page('/readyz')).toBe(
      `503 applied: ${lag} committed entries have not been applied yet, more than 1000`,
    );
    expect(samplesOf(await page('/metrics'))).toMatchObject({ apply_lag_entries: lag });
    await cluster.run(2_000);
    expect(await page('/readyz')).toBe('200 ok');
    expect(samplesOf(await page('/metrics'))).toMatchObject({ apply_lag_entries: 0 });
  });

  it('returns 503 on a restarted follower that has received only heartbeats, which hide its lag', async () => {
    const { cluster, leader, followers } = await scene();
    await cluster.run(100);
    cluster.kill(followers[0]);
    cluster.call(leader, acquireOf('d'));
    await cluster.run(500);
    cluster.start(followers[0]);
    const page = await monitored(cluster, followers[0]);
    const { context } = cluster.replica(followers[0]);
    await cluster.until('a heartbeat', () => context.appliedTerm === context.raft.hard.term);
    expect(await page('/readyz')).toMatch(/^503 applied: the leader has not sent its commit index/);
    await cluster.run(500);
    expect(await page('/readyz')).toBe('200 ok');
  });

  it('returns 503 on a new leader until it has applied an entry of its term', async () => {
    const { cluster, leader, followers } = await scene();
    const page = await monitored(cluster, followers[0]);
    cluster.call(leader, { type: 'transferLeadership', to: followers[0] as NodeId });
    await cluster.until('its election', () => cluster.replica(followers[0]).context.leadership !== undefined);
    expect(await page('/readyz')).toMatch(/^503 applied: no entry of the leader's term/);
    await cluster.untilLeader();
    expect(await page('/readyz')).toBe('200 ok');
  });

  it('reports a stalled disk, which /livez ignores', async () => {
    const { cluster, leader } = await scene();
    const page = await monitored(cluster, leader);
    cluster.diskMs = [5_000, 5_000];
    cluster.call(leader, acquireOf('d'));
    await cluster.run(2_000);
    expect(await page('/readyz')).toMatch(/^503 .*disk: /s);
    expect(await page('/livez')).toBe('200 ok');
  });

  it('reports that a node is not a member if the cluster does not list it', async () => {
    const { cluster } = await scene();
    cluster.join('n4');
    const page = await monitored(cluster, 'n4');
    expect(await page('/readyz')).toMatch(/^503 .*member: /s);
  });

  it('accepts a learner, while /readyz/voter waits for its promotion', async () => {
    const { cluster, leader } = await scene();
    const node = 'n4' as NodeId;
    const change = (step: MemberChange) =>
      cluster.answered(cluster.call(leader, { type: 'changeMembers', change: step, force: false }));
    cluster.join(node);
    const page = await monitored(cluster, node);
    await change({ type: 'add', node, peerAddress: 'n4:7201' });
    await cluster.run(1_000);
    expect([await page('/readyz'), await page('/readyz/voter')]).toEqual([
      '200 ok',
      expect.stringMatching(/^503 voter: /),
    ]);
    await change({ type: 'promote', node });
    await cluster.run(1_000);
    expect(await page('/readyz/voter')).toBe('200 ok');
  });
});

it('the HTTP port rejects other paths and methods, and survives a page that fails', async () => {
  const httpAddress = await freeAddress();
  const reported: unknown[] = [];
  const pages = new Map([
    ['/good', () => Promise.resolve({ status: 200, body: 'ok' })],
    ['/bad', () => Promise.reject(new Error('broken'))],
  ]);
  const server = createHttpServer(httpAddress, poolOf('http'), pages, (error) => reported.push(error));
  await server.listen();
  onTestFinished(() => server.close());
  expect(await probe({ httpAddress }, '/bad')).toMatch(/^500 /);
  expect(reported).toEqual([new Error('broken')]);
  expect(await probe({ httpAddress }, '/%')).toBe('404 not found; the paths are /good, /bad');
  expect(await probe({ httpAddress }, '/good?verbose')).toBe('200 ok');
  expect((await fetch(`http://${httpAddress}/good`, { method: 'POST' })).status).toBe(405);
  expect((await fetch(`http://${httpAddress}/good`, { method: 'HEAD' })).status).toBe(200);
});
