import { expect, it } from 'vitest';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { until } from '../../../support/until.js';

it('old nodes that wake after a rebuild retire for good, and the new node names them', async () => {
  await using cluster = await ProcessCluster.started();
  const rebuilt = cluster.node();
  const old = cluster.others(rebuilt);
  for (const node of old) cluster.signal(node, 'SIGSTOP');
  await cluster.kill(rebuilt);
  await cluster.wipe(rebuilt);
  const members = [{ nodeId: rebuilt.name, peerAddress: rebuilt.peerAddress }];
  await cluster.configure(rebuilt, { members, grantFreezeMs: 1 });
  cluster.start(rebuilt);
  await until(
    'the new cluster',
    () => rebuilt.log.includes('started as a cluster member') && cluster.leader([rebuilt], 1),
  );

  for (const node of old) cluster.signal(node, 'SIGCONT');
  expect(await Promise.all(old.map(({ exited }) => exited))).toEqual([1, 1]);
  const { alarms } = await cluster.status(rebuilt);
  for (const node of old) {
    expect(alarms.join()).toContain(`node ${node.name} of the other incarnation`);
    cluster.start(node);
    expect(await node.exited).toBe(1);
    await until('the recorded reason', () => /RETIRED.*cluster was replaced/.test(node.log));
  }
});
