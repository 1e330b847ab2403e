/**
 * Tests membership changes under leader kills. The leader is killed as soon as a step of the change is visible, and
 * the command is run again against the other nodes. The change must continue, and clients must see only a delay. The
 * disks are slowed down, because a joint configuration would otherwise end before the test could observe it.
 */
import { expect, it } from 'vitest';
import type { MemberView } from '../../../../src/base/api.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { Work } from '../../../support/processes/work.js';
import { patchedPackage, SLOW_DISK } from '../../../support/processes/package.js';
import { member, startMemberCommand } from './command.js';

/** Detects a step of a change from a follower's member list or from the command's progress output. */
type Shows = (members: readonly MemberView[], progress: string) => boolean;

/** Runs the command against the followers. When the step shows, kills it and the leader, then restarts the leader. */
async function killAt(cluster: ProcessCluster, words: readonly string[], what: string, shows: Shows): Promise<void> {
  const leader = await cluster.untilLeader();
  const others = cluster.others(leader).filter(({ child }) => child !== undefined);
  await using command = startMemberCommand(others, words);
  const isSeen = async (node: ProcessNode): Promise<boolean> => {
    const status = await cluster.status(node).catch(() => undefined);
    return status !== undefined && status.members.length > 0 && shows(status.members, command.stderr);
  };
  const more = (): string => `${command.stderr}\n${cluster.logs()}`;
  await until(what, async () => (await Promise.all(others.map(isSeen))).includes(true), { more });
  await cluster.kill(leader);
  await command.kill();
  cluster.start(leader);
}

it('a disk is replaced although the leader is killed after each step', async () => {
  await using slow = await patchedPackage(SLOW_DISK);
  await using cluster = await ProcessCluster.started({ package: slow.path, config: { autoRepair: false } });
  await cluster.untilAllServe();
  await using work = await Work.on(cluster.nodes);
  const lost = cluster.other(await cluster.untilLeader());
  const before = (await cluster.status(lost)).members;
  await cluster.kill(lost);
  await cluster.wipe(lost);
  const isNew = ({ directory }: MemberView): boolean => before.every((old) => old.directory !== directory);
  const replace = ['replace', lost.name];
  await killAt(cluster, replace, 'the command to wait for the node', (_, told) =>
    told.includes(`no response from ${lost.peerAddress}`),
  );
  cluster.start(lost);
  await killAt(cluster, replace, 'the new disk to be listed', (members) => members.some(isNew));
  await killAt(cluster, replace, 'it to vote', (members) => members.some((each) => isNew(each) && each.voter));
  await killAt(cluster, replace, 'the old disk to be gone', (members) => members.length === 3 && members.some(isNew));
  const answer = JSON.parse(await member(cluster.nodes, ...replace, '--json')) as { readonly members: unknown[] };
  expect(answer.members).toHaveLength(3);
  await cluster.untilAllServe();
  // A majority completes the change, so this node may get its last entry after the command has ended.
  const members = await until(`${lost.name} to leave the joint configuration`, async () => {
    const status = await cluster.status(lost);
    return status.members.length === 3 && status.members;
  });
  expect(members.map((each) => [each.node, each.voter, isNew(each)])).toEqual(
    cluster.nodes.map((node) => [node.name, true, node === lost]),
  );
  await work.expectHealthy();
});

it('a new member replaces an old one although the leader is killed after each step', async () => {
  await using slow = await patchedPackage(SLOW_DISK);
  await using cluster = await ProcessCluster.create({ nodes: 4, package: slow.path });
  const [n1, n2, n3, n4] = cluster.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined || n4 === undefined) throw new Error();
  const listOf = (nodes: readonly ProcessNode[]) =>
    nodes.map(({ name, peerAddress }) => ({ nodeId: name, peerAddress }));
  for (const node of [n1, n2, n3]) await cluster.configure(node, { members: listOf([n1, n2, n3]) });
  await cluster.configure(n4, { members: listOf([n4]), form: false });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.untilLeader();
  await using work = await Work.on([n1, n2, n3]);
  const isN4 = ({ node }: MemberView): boolean => node === n4.name;
  const add = ['add', n4.name, n4.peerAddress];
  await killAt(cluster, add, 'n4 to be listed', (members) => members.some(isN4));
  await member(cluster.nodes, ...add);
  const promote = ['promote', n4.name];
  await killAt(cluster, promote, 'n4 to vote', (members) => members.some((each) => isN4(each) && each.voter));
  await member(cluster.nodes, ...promote);
  await work.expectHealthy();
  const leaving = await cluster.untilLeader();
  const remove = ['remove', leaving.name];
  await killAt(cluster, remove, 'the leader to be gone', (members) =>
    members.every(({ node }) => node !== leaving.name),
  );
  await member(cluster.others(leaving), ...remove);
  const shown = JSON.parse(await member(cluster.others(leaving), 'list', '--json')) as { readonly node: string }[];
  expect(shown.map(({ node }) => node)).toEqual(cluster.others(leaving).map(({ name }) => name));
  await work.expectHealthy();
});
