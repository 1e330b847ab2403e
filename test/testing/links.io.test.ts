import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isFree } from '../../src/cli/dev/local-cluster.js';
import { FaultyCluster } from '../../src/testing/processes/faulty-cluster.js';

it('the address at which a peer reaches a killed node has no listener until the restart', async ({ signal }) => {
  await using cluster = new FaultyCluster(signal);
  await cluster.bootstrap(2);
  const [first = expect.unreachable(), second = expect.unreachable()] = cluster.nodes;
  const { members } = JSON.parse(readFileSync(`${second.dataDir}.json`, 'utf8')) as {
    members: [{ peerAddress: string }];
  };
  await cluster.kill(first);
  expect(await isFree(members[0].peerAddress)).toBe(true);
  await cluster.restart(first);
  expect(await isFree(members[0].peerAddress)).toBe(false);
});
