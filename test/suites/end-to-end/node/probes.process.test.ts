import { expect, it } from 'vitest';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe, untilReadyz } from '../../../support/processes/http.js';

it('a node is live with or without a quorum, is ready only with one, and reports why it is not ready', async () => {
  await using cluster = await ProcessCluster.create();
  const first = cluster.node();
  cluster.start(first);
  await untilReadyz(first, '503 starting: ');
  expect(await probe(first, '/livez')).toBe('200 ok');

  for (const node of cluster.others(first)) cluster.start(node);
  for (const node of cluster.nodes) await untilReadyz(node);

  const leader = await cluster.untilLeader();
  for (const node of cluster.others(leader)) cluster.signal(node, 'SIGSTOP');
  await untilReadyz(leader, '503 quorum: no leader is known');
  expect(await probe(leader, '/livez')).toBe('200 ok');

  for (const node of cluster.others(leader)) cluster.signal(node, 'SIGCONT');
  await untilReadyz(leader);
});
