/** HTTP clients whose packets stop without a close. A network namespace confines the packet filter to this test. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { endWithTest, temporaryFolder } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { Child } from '../../../support/processes/child.js';
import { fencepost } from '../../../support/processes/package.js';

const API = '127.0.0.1:7401';
const VANISHING = '127.0.0.2';

it('ends the watch and the wait of a vanished client, and no others', { tags: ['full'] }, async (context) => {
  const tools = spawnSync('unshare', ['-n', 'sh', '-c', 'ip link && nft list tables && curl -V']);
  context.skip(tools.status !== 0, 'needs root, unshare, ip, nft and curl');
  const folder = temporaryFolder();
  const file = join(folder, 'node.json');
  const member = { nodeId: 'n1', peerAddress: '127.0.0.1:7201' };
  const settings = { cluster: 'test', apiAddress: API, diskFloorBytes: 0, dataDir: join(folder, 'data') };
  writeFileSync(file, JSON.stringify({ ...settings, ...member, members: [member] }));
  const wrapper = ['unshare', '-n', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
  const node = endWithTest(fencepost(['start', '--form', '--config', file], { wrapper }));
  // The folder appears only after the node has entered its namespace.
  await until('the node to start', () => existsSync(settings.dataDir));
  const enter = ['-n', '-t', String(node.process.pid)];
  const curl = [...enter, 'curl', '-sN', '--noproxy', '*', '-H', 'content-type: application/json'];
  const output = (...words: string[]): string => spawnSync('nsenter', [...curl, ...words], { encoding: 'utf8' }).stdout;
  const call = (method: string, body: object): string[] => [
    '-d',
    JSON.stringify(body),
    `${API}/fencepost.v1.LeaseService/${method}`,
  ];
  const request = { domain: 'a', holder: 'b', ttlMs: 600_000, waitMs: 600_000 };
  await until('the grant', () => output(...call('Acquire', request)).includes('"granted"'));
  const clientsAt = (address: string) =>
    [call('Watch', {}), call('Acquire?wait=true', request)].map((words) =>
      endWithTest(new Child('nsenter', [...curl, '--interface', address, ...words])),
    );
  const counts = () =>
    [/^fencepost_rpc_streams\{method="Watch"\} (\d+)$/m, /^fencepost_waiters (\d+)$/m].map(
      (metric) => metric.exec(output('127.0.0.1:7301/metrics'))?.[1],
    );
  const staying = clientsAt('127.0.0.1');
  clientsAt(VANISHING);
  const patience = { interval: 1_000, timeout: 90_000 };
  await expect.poll(counts, patience).toEqual(['2', '2']);
  const drop = `table ip test { chain input { type filter hook input priority 0; ip saddr ${VANISHING} drop; }; }`;
  execFileSync('nsenter', [...enter, 'nft', drop]);
  await expect.poll(counts, patience).toEqual(['1', '1']);
  expect(staying.map(({ running }) => running)).toEqual([true, true]);
});
