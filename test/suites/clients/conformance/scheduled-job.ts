import { expect } from 'vitest';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { until } from '../../../support/until.js';
import { Adapter, granted } from './adapter.js';
import type { Stage } from './stage.js';

/** A holder is killed, and nobody waits. The grace is longer than any client's first attempt. */
export async function scheduledJob(stage: Stage, cluster: ProcessCluster): Promise<void> {
  const { adapter, domain, links, observer } = stage;
  const plain = { domain, ttlMs: 300_000, waitMs: 0 };
  const terms = { ...plain, crashGraceMs: 2_000 };
  const untilNote = (text: string) =>
    until(text, async () => (await observer.get(domain)).lease?.lifelineNote?.includes(text));
  const endpoints = links.map(({ address }) => address);
  await using crashed = await Adapter.start(adapter.process.spawnargs, endpoints, {});
  await granted(crashed.send('acquire', terms));
  await untilNote('is open');
  await crashed.kill();
  await untilNote('and none is');

  // Without the option, the client is no witness.
  const { error, message = '' } = await adapter.send('acquire', plain).result();
  expect(error).toBe('not_granted');
  expect(message).toMatch(/lifeline closed .* and none is/);
  expect(await leaseInJson(cluster, domain)).toMatchObject({
    lifeline: { state: 'LIFELINE_STATE_UNWITNESSED', crashGraceMs: 2_000 },
  });

  await granted(adapter.send('acquire', terms));
}

async function leaseInJson(cluster: ProcessCluster, domain: string): Promise<object> {
  const response = await fetch(`http://${cluster.node().apiAddress}/fencepost.v1.LeaseService/Get`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ domain }),
  });
  return ((await response.json()) as { domain: { lease: object } }).domain.lease;
}
