/** Tests the memory quota on real heaps. Endless acquires are rejected, and every node can restart and catch up. */
import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import type { LeaseRef, Metadata } from '../../../../src/base/api.js';
import { MAX_TTL_MS, MIN_MEMORY_QUOTA_BYTES } from '../../../../src/base/limits.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { MANY_PAIRS } from '../../../support/largest.js';
import { samplesOf } from '../../../support/samples.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

const COLLECTOR = resolve(import.meta.dirname, '../../../support/collect-garbage.mjs');
/** Large messages on a busy machine must not cause elections. */
const PATIENT = { electionMinMs: 2_000, electionMaxMs: 3_000 };
const CALL_MS = 60_000;
/** One character outside Latin-1 doubles the size of the string. */
const WIDE: Metadata = [['k', `€${'x'.repeat(4_000)}`]];
const LABELS: Metadata = Array.from({ length: 200 }, (_, at) => [`label-${1_000 + at}`, `value-${1_000 + at}`]);

const heap = (mib: number) => ({ NODE_OPTIONS: `--max-old-space-size=${mib} --import ${JSON.stringify(COLLECTOR)}` });

async function metric(node: ProcessNode, name: string): Promise<number> {
  const response = await fetch(`http://${node.httpAddress}/metrics`);
  return samplesOf(await response.text())[name] ?? NaN;
}

async function liveHeapBytes(cluster: ProcessCluster, node: ProcessNode): Promise<number> {
  const from = node.log.length;
  const report = () => /"liveHeapBytes":(\d+)\}/.exec(node.log.slice(from))?.[1];
  cluster.signal(node, 'SIGUSR2');
  await until('a garbage collection', () => report() !== undefined);
  return Number(report());
}

/** Acquires leases in several loops until each loop has been rejected. */
async function fill(cluster: ProcessCluster, node: ProcessNode, metadata: Metadata) {
  const leases: LeaseRef[] = [];
  let next = 0;
  const loop = async (): Promise<void> => {
    for (;;) {
      const call = acquireOf(`jobs/${next++}`, { ttlMs: MAX_TTL_MS, metadata });
      const { outcome } = (await cluster.call(node, call, CALL_MS)).answer;
      if (outcome.type !== 'granted') expect.fail(outcome.type);
      leases.push({ domain: outcome.lease.domain, token: outcome.lease.token });
    }
  };
  const errors = await Promise.all(Array.from({ length: 16 }, () => loop().catch(String)));
  for (const error of errors) expect(error).toMatch(/RESOURCE_EXHAUSTED.*memory quota/);
  return { leases, error: errors[0] };
}

it('a follower with a small heap limits the cluster, restarts when full, and installs a snapshot', async () => {
  await using cluster = await ProcessCluster.started({ config: PATIENT, environment: { n3: heap(96) } });
  const [first, , small] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  if ((await cluster.untilLeader()) === small) {
    await cluster.call(small, { type: 'transferLeadership', to: (await cluster.status(first)).node }, CALL_MS);
  }
  await cluster.untilAllServe();
  const { leases, error } = await fill(cluster, first, LABELS);
  expect(error).toContain('node n3');
  const renewed = await cluster.call(small, { type: 'renew', leases }, CALL_MS);
  expect(renewed.answer.results).toMatchObject(leases.map(() => ({ type: 'live' })));

  await cluster.kill(small);
  for (const lease of leases) await cluster.call(first, { type: 'release', lease }, CALL_MS);
  // These rounds write more log than the leader keeps, so the follower needs a snapshot.
  for (let round = 0; round < 3; round++) {
    const { leases: passing } = await fill(cluster, first, WIDE);
    await Promise.all(passing.map((lease) => cluster.call(first, { type: 'release', lease }, CALL_MS)));
  }
  const last = await fill(cluster, first, MANY_PAIRS);
  cluster.start(small);
  await cluster.untilAllServe();
  await until('the follower to catch up', async () => (await metric(small, 'leases')) === last.leases.length);
  expect(small.log).toContain('installed a snapshot');
  await until('the alarm', async () => (await cluster.status(small)).alarms.join().includes('memory quota of node n3'));
});

it.each([
  ['no metadata', []],
  ['many labels', LABELS],
] as const)('the estimate covers the heap that leases with %s take after a restart', async (_, metadata) => {
  const config = { memoryQuotaBytes: MIN_MEMORY_QUOTA_BYTES };
  await using cluster = await ProcessCluster.started({ nodes: 1, config, environment: { n1: heap(256) } });
  const node = cluster.node();
  const empty = await liveHeapBytes(cluster, node);
  const { leases } = await fill(cluster, node, metadata);
  await cluster.kill(node);
  cluster.start(node);
  await cluster.untilAllServe();
  const taken = (await liveHeapBytes(cluster, node)) - empty;
  const estimate = await metric(node, 'memory_used_bytes');
  expect(await metric(node, 'leases')).toBe(leases.length);
  // The log is loaded too, and has a budget of its own: 170 bytes for each entry, plus a payload of about 100.
  const logBytes = (170 + 100) * leases.length;
  expect(taken).toBeLessThan(estimate + logBytes);
  expect(taken).toBeGreaterThan(estimate / 3);
});
