import { expect, it } from 'vitest';
import type { GetHistoryAnswer } from '../../../src/base/history.js';
import { until } from '../../support/until.js';
import { acquireOf } from '../../support/processes/calls.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';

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
