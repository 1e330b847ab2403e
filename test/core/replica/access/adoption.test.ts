/** Which access file becomes the cluster's rules. The simulator checks that revocations hold under faults. */
import { expect, it } from 'vitest';
import type { MemberChange } from '../../../../src/base/api.js';
import type { AccessRules } from '../../../../src/base/generated/internal.js';
import type { NodeId } from '../../../../src/base/ids.js';
import {
  awaitsFirstConfirmation,
  denialsAreFinal,
  rulesAreCurrent,
} from '../../../../src/core/replica/access/state.js';
import { statusResponse } from '../../../../src/core/replica/reads/responses.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';

const NAMES = ['n1', 'n2', 'n3'];
const OPERATOR = { name: 'CN=operator', isPrefix: false, operator: true, backup: false, holder: [], reader: [] };
const fileOf = (digest: string): AccessRules => ({ digest, entries: [OPERATOR], tokens: [], issuers: [] });

async function start(options = {}) {
  const cluster = new MemoryCluster({ options: { accessFile: fileOf('a'), ...options } });
  const leader = await cluster.untilLeader();
  await cluster.run(1_000);
  const inForce = (name: string = leader) => cluster.replica(name).context.lease.access?.rules.digest;
  const give = async (digest: string, ...names: string[]): Promise<void> => {
    for (const name of names) cluster.dispatchTo(cluster.node(name), { type: 'accessFile', rules: fileOf(digest) });
    await cluster.run(2_000);
  };
  const isCurrent = (name: string): boolean => {
    const { access, options: own, time } = cluster.replica(name).context;
    return rulesAreCurrent(access, own, time.nowMs);
  };
  const [first = '', second = ''] = NAMES.filter((name) => name !== leader);
  return { cluster, leader, first, second, inForce, give, isCurrent };
}

it('returns to earlier rules while a member is down, as the removal of a new client does', async () => {
  const { cluster, leader, first, second, inForce, give } = await start();
  cluster.kill(second);
  await give('b', leader, first);
  expect(inForce()).toBe('b');
  await give('a', leader, first);
  expect(inForce()).toBe('a');
});

it('counts a member that got the current file late as a witness of the next edit', async () => {
  const { cluster, leader, first, second, give } = await start();
  await give('b', leader, first);
  await give('b', second);
  expect(cluster.replica(leader).context.lease.access?.sources).toHaveLength(3);
});

it('keeps its rules against a majority of outdated files, until one of those is edited', async () => {
  const cluster = new MemoryCluster({ options: { accessFile: fileOf('new') } });
  cluster.principal = { name: OPERATOR.name, authenticated: true };
  cluster.kill('n3');
  cluster.start('n3', { accessFile: fileOf('old') });
  await cluster.run(3_000);
  cluster.join('n4');
  cluster.kill('n4');
  cluster.start('n4', { accessFile: fileOf('old') });
  const [node, peerAddress] = ['n4' as NodeId, 'n4:7201'];
  const changes: MemberChange[] = [
    { type: 'add', node, peerAddress },
    { type: 'promote', node },
    { type: 'remove', node: 'n2' as NodeId },
  ];
  for (const change of changes) {
    const result = await cluster.answered(cluster.call('n1', { type: 'changeMembers', change, force: false }));
    expect(result).toMatchObject({ answer: { done: true } });
    await cluster.run(3_000);
  }
  const inForce = () => cluster.replica('n1').context.lease.access?.rules.digest;
  expect(inForce()).toBe('new');
  for (const digest of ['edited', 'old'])
    cluster.dispatchTo(cluster.node('n4'), { type: 'accessFile', rules: fileOf(digest) });
  await cluster.run(3_000);
  expect(inForce()).toBe('old');
});

it('serves with different files while a member that is down holds the version back', async () => {
  const { cluster } = await start({ maxClusterVersion: 8 });
  for (const name of NAMES) cluster.kill(name);
  for (const name of ['n1', 'n2']) cluster.start(name, { maxClusterVersion: 9, accessFile: fileOf(name) });
  await cluster.run(5_000);
  const { context } = cluster.replica(await cluster.untilLeader());
  expect([context.leadership?.access.isSettled, statusResponse(context).alarms.join()]).toEqual([true, '']);
  for (const name of ['n1', 'n2']) expect(awaitsFirstConfirmation(cluster.replica(name).context.access)).toBe(false);
});

it('ignores a report that predates the current rules', async () => {
  const { cluster, leader, first, inForce, give } = await start();
  const { context } = cluster.replica(leader);
  const old = {
    digest: 'a',
    since: context.lease.access?.since ?? expect.unreachable(),
    sentAt: 0,
    rules: undefined,
    isEdited: true,
  };
  await give('b', leader, first);
  const envelope = { from: cluster.replica(first).context.options.self, to: context.options.self };
  const message = {
    type: 'heartbeatReply',
    ...envelope,
    term: context.raft.hard.term,
    round: 0,
    diskLow: false,
  } as const;
  cluster.dispatchTo(cluster.node(leader), { type: 'message', message: { ...message, access: old } });
  await cluster.run(2_000);
  expect(inForce()).toBe('b');
  expect(cluster.node(leader).logs.filter(({ message: text }) => text.includes('rules changed'))).toHaveLength(2);
});

it('raises an alarm at each node whose file is not in force', async () => {
  const { cluster, leader, first, second, give } = await start();
  const alarmsAt = (name: string): string => statusResponse(cluster.replica(name).context).alarms.join();
  await give('b', leader, first);
  await give('c', first);
  expect([leader, first, second].map(alarmsAt)).toEqual([
    '',
    expect.stringContaining('(c) is not in force'),
    expect.stringContaining('(a) is not in force'),
  ]);
});

it("makes no denial final while a node's new file may be about to take effect", async () => {
  const { cluster, first, give } = await start();
  const { context } = cluster.replica(first);
  const isFinal = (): boolean => denialsAreFinal(context.access, context.options, context.time.nowMs);
  await give('b', first);
  expect(isFinal()).toBe(false);
  await cluster.run(2_000);
  expect(isFinal()).toBe(true);
});

it('drops the rules once a majority runs without a file', async () => {
  const { cluster, first, second, inForce } = await start();
  for (const [name, expected] of [
    [first, 'a'],
    [second, undefined],
  ] as [NodeId, string | undefined][]) {
    cluster.kill(name);
    cluster.start(name, { accessFile: undefined });
    await cluster.run(3_000);
    expect(inForce()).toBe(expected);
  }
});

it('leaves each node its own file below cluster version 9', async () => {
  const { cluster, first, inForce, give, isCurrent } = await start({ maxClusterVersion: 8 });
  await give('b', first);
  await cluster.run(5_000);
  expect([inForce(), ...NAMES.map(isCurrent)]).toEqual([undefined, true, true, true]);
});

it("keeps the members' rules current through an election", async () => {
  const { cluster, leader, first, second, isCurrent } = await start();
  cluster.kill(leader);
  for (let step = 0; step < 80; step++) {
    await cluster.run(100);
    expect([first, second].map(isCurrent)).toEqual([true, true]);
  }
});
