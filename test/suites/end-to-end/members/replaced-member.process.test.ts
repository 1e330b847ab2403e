import { expect, it } from 'vitest';
import { acquireOf } from '../../../core/replica/helpers.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { member } from './command.js';

it('a replaced member that starts beside its replacement exits for good', async () => {
  await using cluster = await ProcessCluster.create({ nodes: 4 });
  const [n1, old, fresh] = [cluster.node(0), cluster.node(2), cluster.node(3)];
  const initial = cluster.others(fresh);
  const members = initial.map(({ name, peerAddress }) => ({ nodeId: name, peerAddress }));
  for (const node of initial) await cluster.configure(node, { members });
  const { peerAddress } = fresh;
  await cluster.configure(fresh, { nodeId: old.name, members: [{ nodeId: old.name, peerAddress }], form: false });
  for (const node of initial) cluster.start(node);
  await cluster.untilLeader();
  await cluster.kill(old);
  cluster.start(fresh);
  await member([n1], 'replace', old.name, peerAddress);

  cluster.start(old);
  expect(await old.exited).toBe(1);
  await until('the advice', () => /was replaced.*disable the service/.test(old.log));
  await cluster.callUntilSuccess(fresh, acquireOf('d'));
  expect((await cluster.status(n1)).alarms).toEqual([]);
  cluster.start(old);
  expect(await old.exited).toBe(1);
  await until('the recorded reason', () => /RETIRED.*was replaced/.test(old.log));
});
