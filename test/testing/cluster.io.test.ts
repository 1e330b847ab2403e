/** Tests `startTestCluster` as a user's tests would use it. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'fencepost';
import { startTestCluster, type TestCluster } from 'fencepost/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { commandOf, ENVIRONMENT } from '../support/processes/package.js';
import { until } from '../support/until.js';

/** Waits until the node `id` reports on its JSON API that it knows a leader, or that it knows none. */
async function untilLeaderKnown(cluster: TestCluster, id: string, known: boolean): Promise<void> {
  const url = `http://${String(cluster.apiEndpoints[cluster.ids.indexOf(id)])}/fencepost.v1.ClusterService/GetStatus`;
  await until(`${id} to ${known ? 'find' : 'lose'} the leader`, async () => {
    const response = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' });
    const { leaderId = '' } = (await response.json()) as { leaderId?: string };
    return (leaderId !== '') === known;
  });
}

describe.concurrent('side by side', () => {
  it('three nodes keep a lease through each fault of the leader', async () => {
    await using cluster = await startTestCluster();
    await using client = connect({ endpoints: cluster.endpoints });
    const { token } = await client.acquire('kept', { ttlMs: 300_000 });

    const killed = await cluster.killLeader();
    const paused = await cluster.leader();
    expect(paused).not.toBe(killed);
    await cluster.pause(paused);
    await expect(cluster.leader()).rejects.toThrow('leader: a leader needs 2 of 3 nodes');
    await expect(cluster.pause(killed)).rejects.toThrow(`pause: ${killed} is not running. Restart it first.`);
    await cluster.restart(killed);
    const isolated = await cluster.leader();
    expect(isolated).not.toBe(paused);
    await cluster.resume(paused);

    await cluster.partition([isolated]);
    expect(await cluster.leader()).not.toBe(isolated);
    await untilLeaderKnown(cluster, isolated, false);
    await cluster.heal();
    await untilLeaderKnown(cluster, isolated, true);

    // The nodes must reach each other while the test's event loop is blocked.
    const words = [commandOf(), 'get', 'kept', '--endpoints', cluster.endpoints.join(',')];
    expect(execFileSync(process.execPath, words, { env: ENVIRONMENT, encoding: 'utf8' })).toContain(String(token));
  });

  it('one node keeps its data through a restart, and supersedes a holder', async () => {
    await using cluster = await startTestCluster({ nodes: 1 });
    await using client = connect({ endpoints: cluster.endpoints });
    const kept = await client.acquire('kept', { ttlMs: 300_000 });
    await cluster.restart('n1');
    expect((await client.get('kept')).lease?.token).toBe(kept.token);

    const stale = await client.acquire('orders', { ttlMs: 6_000 });
    const lost = once(stale.signal, 'abort');
    expect((await cluster.supersede('orders')).token).toBeGreaterThan(stale.token);
    await lost;
  });

  it('expires a slot, the readers of a domain, and a holder with a waiter', async () => {
    await using cluster = await startTestCluster({ nodes: 1 });
    await using client = connect({ endpoints: cluster.endpoints });
    await client.acquire('read', { shared: true });
    const leases = [
      await client.acquire('cpu', { slots: 2 }),
      await client.acquire('read', { shared: true }),
      await client.acquire('leader'),
    ];
    const standby = client.acquire('leader', { waitMs: 60_000 });
    await until('the standby', async () => (await client.get('leader')).queueLength === 1);
    await expect(cluster.expire('cpu')).rejects.toThrow('expire: cpu is not held');
    for (const { domain, token } of leases) {
      await cluster.expire(domain);
      expect((await client.verify(domain, token)).current, domain).toBe(false);
    }
    expect((await standby).isHeld()).toBe(true);
  });
});

it('five nodes outlive two leaders', { tags: ['full'] }, async () => {
  await using cluster = await startTestCluster({ nodes: 5 });
  const leaders = [await cluster.killLeader(), await cluster.killLeader(), await cluster.killLeader()];
  expect(new Set(leaders).size).toBe(3);
  await expect(cluster.leader()).rejects.toThrow('needs 3 of 5');
});

it('ignores fake timers, preloads and the settings of another cluster, and rejects calls after the stop', async () => {
  vi.useFakeTimers().stubEnv('FENCEPOST_DATA_DIR', '/dev/null/data');
  vi.stubEnv('NODE_OPTIONS', '--require /dev/null/preload');
  onTestFinished(() => {
    vi.useRealTimers().unstubAllEnvs();
  });
  await using cluster = await startTestCluster({ nodes: 1 });
  await expect(cluster.kill('n2')).rejects.toThrow('kill: there is no node "n2". Name one of n1.');
  expect(await cluster.leader()).toBe('n1');
  await cluster.stop();
  await expect(cluster.heal()).rejects.toThrow('heal: The test cluster is stopped.');
});

it('says why it cannot start', async () => {
  await expect(startTestCluster({ nodes: 2, size: 3 } as never)).rejects.toThrow(/size is not[^]*1, 3 or 5, not 2/);
  vi.stubEnv('TMPDIR', '/dev/null/missing');
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
  await expect(startTestCluster()).rejects.toThrow(/did not start.*\/dev\/null\/missing/);
});
