/** Tests membership changes on real processes with `fencepost member`, while clients hold and acquire leases. */
import { expect, it } from 'vitest';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../harness/cluster.js';
import { Work } from '../harness/work.js';
import { member } from './command.js';

it('all three disks are lost and replaced in turn, starting with the leader', async () => {
  await using cluster = await ProcessCluster.started();
  await cluster.untilAllServe();
  await using work = await Work.on(cluster.nodes);
  const first = await cluster.untilLeader();
  for (const node of [first, ...cluster.others(first)]) {
    const before = (await cluster.status(node)).members;
    await cluster.kill(node);
    await cluster.wipe(node);
    cluster.start(node);
    // The node logs the command that the operator must run.
    const command = `run \\"fencepost member replace ${node.name}\\" against any running member`;
    await until(command, () => node.log.includes(command), { more: () => cluster.logs() });
    expect(node.log).toContain('the disk was wiped or replaced');
    await work.expectHealthy();
    await member(cluster.others(node), 'replace', node.name);
    await cluster.untilAllServe();
    const { members, alarms } = await cluster.status(node);
    expect(members.map(({ node: name, voter }) => [name, voter])).toEqual([
      ['n1', true],
      ['n2', true],
      ['n3', true],
    ]);
    expect(members.filter((now) => before.every(({ directory }) => directory !== now.directory))).toHaveLength(1);
    expect(alarms).toEqual([]);
    await work.expectHealthy();
  }
});

it('a cluster grows from three nodes to five, then removes the leader and one follower', async () => {
  await using cluster = await ProcessCluster.create({ nodes: 5 });
  const [n1, n2, n3, n4, n5] = cluster.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined || n4 === undefined || n5 === undefined)
    throw new Error();
  const initial = [n1, n2, n3];
  const listOf = (nodes: readonly ProcessNode[]) =>
    nodes.map(({ name, peerAddress }) => ({ nodeId: name, peerAddress }));
  for (const node of initial) await cluster.configure(node, { members: listOf(initial) });
  // A node that joins later lists only itself. The cluster connects to it.
  for (const node of [n4, n5]) await cluster.configure(node, { members: listOf([node]), form: false });
  for (const node of initial) cluster.start(node);
  await cluster.untilLeader();
  await using work = await Work.on(cluster.nodes);
  for (const node of [n4, n5]) {
    const adding = member(initial, 'add', node.name, node.peerAddress);
    // The command waits for the node, in whatever order they are started.
    cluster.start(node);
    await adding;
    await member([node, ...initial], 'promote', node.name);
    await work.expectHealthy();
  }
  await cluster.untilAllServe();
  const leader = await cluster.untilLeader();
  const [other] = cluster.others(leader);
  for (const node of [leader, other]) {
    if (node === undefined) throw new Error();
    await member(cluster.nodes, 'remove', node.name);
    await until('it to say that it is no member', async () =>
      (await cluster.status(node)).alarms.join().includes('is not a member'),
    );
    await work.expectHealthy();
    await cluster.kill(node);
  }
  await work.expectHealthy();
  const left = cluster.nodes.filter(({ child }) => child !== undefined);
  const shown = JSON.parse(await member(left, 'list', '--json')) as { readonly node: string }[];
  expect(shown.map(({ node }) => node)).toEqual(left.map(({ name }) => name));
});
