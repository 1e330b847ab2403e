/** The API port of real nodes, used as docs/http-api.md shows. */
import { spawnSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { ZERO_REVISION } from '../../../../src/base/revision.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { ACQUIRE, connectWatch, JSON_TYPE, post, STATUS } from '../../../server/api/http/kit.js';
import { execute } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe } from '../../../support/processes/http.js';
import { blocksIn } from '../../../support/snippets.js';
import { editionsOf } from '../../compat/editions.js';

const EDITIONS = await editionsOf('docs/http-api.md', 'sh');

let cluster: ProcessCluster;
let follower: ProcessNode;
let url: string;

beforeAll(async () => {
  cluster = await ProcessCluster.started({ config: { apiHosts: 'Locks.Test' } });
  [follower] = cluster.others(await cluster.untilLeader()) as [ProcessNode];
  url = `http://${follower.apiAddress}`;
  return () => cluster[Symbol.asyncDispose]();
});

it('the curl example of every edition takes, renews and releases a lease through a follower', async (context) => {
  if (spawnSync('sh', ['-c', 'command -v curl && command -v jq']).status !== 0) context.skip('needs curl and jq');
  for (const { text } of EDITIONS) {
    const [script = ''] = blocksIn(text, 'sh');
    const { stdout } = await execute('sh', ['-ec', script.replace('127.0.0.1:7401', follower.apiAddress)]);
    expect(stdout).toMatch(/"ttlMs": 60000\s+}\s+true\n$/);
  }
  expect(await probe(follower, '/metrics')).toContain(
    `fencepost_rpc_calls_total{method="Renew",kind="unary",result="OK"} ${EDITIONS.length}\n`,
  );
});

it.for(EDITIONS)(
  'the curl example of $version waits for longer than one poll',
  { tags: ['full'] },
  async ({ text }, context) => {
    if (spawnSync('sh', ['-c', 'command -v curl && command -v jq']).status !== 0) context.skip('needs curl and jq');
    await post(url + ACQUIRE, { domain: 'reports/weekly', holder: 'first', ttlMs: 15_000 });
    const script = blocksIn(text, 'sh').join('');
    const { stdout } = await execute('sh', ['-ec', script.replace('127.0.0.1:7401', follower.apiAddress)]);
    expect(stdout).toMatch(/"ttlMs": 15000\s+}\n$/);
  },
);

it('accepts the names of apiHosts only', async () => {
  const statusFor = async (host: string) => (await post(url + STATUS, {}, { ...JSON_TYPE, host })).status;
  expect([await statusFor('locks.test'), await statusFor('other.test')]).toEqual([200, 403]);
});

it('a stopping node tells its waiters and watchers to use another node', async () => {
  const request = { domain: 'contested', holder: 'curl', ttlMs: 600_000, waitMs: 600_000 };
  await post(url + ACQUIRE, request);
  const messages = connectWatch(url, { prefix: 'contested', startRevision: ZERO_REVISION });
  await messages.next();
  const waiting = post(url + ACQUIRE, request);
  const watching = (async () => {
    for await (const { update } of messages)
      if (update?.type === 'events' && update.events.some(({ type }) => type === 'queueChanged'))
        cluster.signal(follower, 'SIGTERM');
  })();
  await expect(watching).rejects.toThrow(/unavailable/);
  expect((await waiting).headers['fencepost-reason']).toBe('SHUTTING_DOWN');
  expect(await follower.exited).toBe(0);
});
