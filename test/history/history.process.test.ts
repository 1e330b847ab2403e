import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { GetHistoryAnswer } from '../../src/base/history.js';
import { LOG_KEEP_BYTES } from '../../src/base/limits.js';
import { connect } from '../../src/client/index.js';
import type { ProcessNode } from '../../src/testing/processes/nodes.js';
import { temporaryFolder } from '../support/cleanup.js';
import { FULL_TAG } from '../support/gate.js';
import { until } from '../support/until.js';
import { acquireOf } from '../support/processes/calls.js';
import { ProcessCluster } from '../support/processes/cluster.js';
import { fencepost } from '../support/processes/package.js';
import { untilVoter } from '../support/processes/repairs.js';

const WORKERS = 128;

it('serves a tenure on both ports from a restarted peer, and admits when it is alone', async () => {
  await using cluster = await ProcessCluster.started({ environment: { n1: { FENCEPOST_HISTORY_BYTES: '0' } } });
  const [asked, keeper, lost] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const post = async (body: object): Promise<Partial<GetHistoryAnswer>> => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(`http://${asked.apiAddress}/fencepost.v1.ClusterService/GetHistory`, request);
    return (await response.json()) as Partial<GetHistoryAnswer>;
  };
  const reasons = async (body: object) => (await post(body)).gaps?.map(({ reason }) => reason).join() ?? '';
  const { outcome } = (await cluster.callUntilSuccess(asked, acquireOf('jobs/nightly'))).answer;
  const { domain, token } = outcome.type === 'granted' ? outcome.lease : expect.unreachable();
  await cluster.callUntilSuccess(asked, { type: 'forceRelease', domain, token, note: 'hung' });

  await cluster.kill(keeper, lost);
  await until('both gaps', async () => (await reasons({ domain })) === 'behind,unreachable');
  cluster.start(keeper);
  await until('a complete history', async () => (await reasons({ domain })) === '');

  const command = fencepost(['history', '--token', String(token), '--endpoints', asked.clientAddress]);
  await command.success();
  expect(command.lines[1]).toMatch(/^jobs\/nightly +\d{16} +test .*force-released by .*: hung$/);
  expect(await reasons({ token: '1' })).toContain('before_bootstrap');
  expect(await reasons({ token: String(Number.MAX_SAFE_INTEGER) })).toContain('behind');
  const invalid = await post({ domain, prefix: 'j', sinceUnixMs: '2', untilUnixMs: '1', pageToken: 'x', token: '-1' });
  expect(JSON.stringify(invalid)).toMatch(/not both.*untilUnixMs.*pageToken.*token is -1/);
});

it('keeps the history that is copied to a new node, as the manual describes', { tags: [FULL_TAG] }, async () => {
  await using cluster = await ProcessCluster.started();
  const [old, other, fresh] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const folder = temporaryFolder();
  const env = { FENCEPOST_ENDPOINTS: cluster.endpoints.join() };
  const run = async (...words: string[]) => (await fencepost(words, { env }).success()).stdout;
  const historyOf = ({ dataDir }: ProcessNode) => join(dataDir, 'history');
  const whileStopped = async (node: ProcessNode, work: () => Promise<void>) => {
    cluster.signal(node, 'SIGTERM');
    expect(await node.exited, node.log).toBe(0);
    await work();
    cluster.start(node);
  };
  await using client = connect({ endpoints: cluster.endpoints });
  const holdAndRelease = async (domain: string, metadata = {}) =>
    (await client.acquire(domain, { ttlMs: 600_000, metadata })).release();
  const replace = async (node: ProcessNode) => {
    await whileStopped(node, () => cluster.wipe(node));
    await run('member', 'replace', node.name, '--timeout', '1m');
    await untilVoter(cluster, node);
  };

  await holdAndRelease('jobs/before');
  // A new node writes the history of the log that it receives, so the tenure must leave every node's log.
  const filler = 'x'.repeat(4_000);
  const fill = async (_: unknown, worker: number) => {
    for (let bytes = 0; bytes < LOG_KEEP_BYTES / WORKERS; bytes += filler.length)
      await holdAndRelease(`filler/${worker}`, { filler });
  };
  await Promise.all(Array.from({ length: WORKERS }, fill));
  // A backup waits for the node's next snapshot, which compacts its log.
  for (const { name, clientAddress } of cluster.nodes)
    await run('snapshot', 'save', join(folder, name), '--endpoints', clientAddress);

  await replace(fresh);
  const copy = join(folder, 'history');
  await whileStopped(old, () => cp(historyOf(old), copy, { recursive: true }));
  await run('health', '--wait', '1m');
  await whileStopped(fresh, async () => {
    await rm(historyOf(fresh), { recursive: true });
    await cp(copy, historyOf(fresh), { recursive: true });
  });
  await untilVoter(cluster, fresh);
  for (const node of [old, other]) await replace(node);

  expect(await run('history', 'jobs/before')).toMatch(/^jobs\/before .* released$/m);
});
