/** Tests each kind of membership change, with rejections and interruptions. Any node accepts a repeated call. */
import { describe, expect, it, vi } from 'vitest';
import type { ChangeMembersAnswer, MemberChange } from '../../../../src/base/api.js';
import { ERRORS } from '../../../../src/base/errors.js';
import type { NodeId } from '../../../../src/base/ids.js';
import { MEMBER_CHANGE_POLL_MS } from '../../../../src/base/limits.js';
import { membershipOf } from '../../../../src/core/raft/view.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { MemoryTransfers } from '../../../support/memory-transfers.js';
import { acquireOf, responseOf, expectEqualStates, failureOf, granted, others, renew } from '../helpers.js';
import { EXTENDED_TAG, sized } from '../../../support/gate.js';

const N = (name: string) => name as NodeId;

/** Transfers leadership to a node, unless it already leads. */
async function lead(cluster: MemoryCluster, name: string): Promise<void> {
  await cluster.answered(cluster.call(await cluster.untilLeader(), { type: 'transferLeadership', to: N(name) }));
  await cluster.until(`${name} leads`, () => cluster.leader() === name);
}

/** Returns a node's alarms, or '' if it has none. */
async function alarmsOf(cluster: MemoryCluster, node: string): Promise<string> {
  const answer = responseOf(await cluster.answered(cluster.call(node, { type: 'getStatus' })));
  return answer.type === 'getStatus' ? answer.alarms.join('\n') : 'no status';
}

/** Sends the change once. */
async function change(cluster: MemoryCluster, node: string, what: MemberChange, force = false) {
  const result = await cluster.answered(cluster.call(node, { type: 'changeMembers', change: what, force }));
  return result;
}

/** Repeats the call until it is done, as an operator does. */
async function carryOut(cluster: MemoryCluster, node: string, what: MemberChange): Promise<ChangeMembersAnswer> {
  for (let calls = 0; calls < 30; calls++) {
    const result = await change(cluster, node, what);
    if (result.type === 'failure' && ERRORS[result.failure.reason].retryable) continue;
    const answer = responseOf(result);
    if (answer.type === 'changeMembers' && answer.done) return answer;
  }
  throw new Error(`${what.type} ${what.node} is not done after 30 calls`);
}

function parts({ members }: ChangeMembersAnswer): string[] {
  return members.map(({ node, voter, peerAddress }) => `${node} ${voter ? 'votes' : 'learns'} ${peerAddress}`);
}

describe('a cluster', () => {
  it('grows from one node to three and shrinks back, removing its leader too', async () => {
    const cluster = new MemoryCluster({ nodes: 1 });
    await cluster.untilLeader();
    const lease = await granted(cluster, 'n1', acquireOf('d', { ttlMs: 60_000 }));
    for (const name of ['n2', 'n3']) {
      cluster.join(name);
      const added = await carryOut(cluster, 'n1', { type: 'add', node: N(name), peerAddress: `${name}:7201` });
      expect(added.progress).toBe(`${name} is a learner; fencepost member promote ${name} makes it a voter`);
      await carryOut(cluster, 'n1', { type: 'promote', node: N(name) });
    }
    const repeated = await carryOut(cluster, 'n3', { type: 'promote', node: N('n3') });
    expect(parts(repeated)).toEqual(['n1 votes n1:7201', 'n2 votes n2:7201', 'n3 votes n3:7201']);
    await expectEqualStates(cluster);
    const removed = await carryOut(cluster, 'n1', { type: 'remove', node: N('n1') });
    expect(parts(removed)).toEqual(['n2 votes n2:7201', 'n3 votes n3:7201']);
    await cluster.until('another leader', () => cluster.leader() !== undefined && cluster.leader() !== 'n1');
    cluster.stop('n1');
    expect(await renew(cluster, 'n2', lease)).toMatchObject([{ type: 'live' }]);
    await carryOut(cluster, 'n3', { type: 'remove', node: N('n2') });
    expect((await granted(cluster, 'n3', acquireOf('e'))).token).toBeGreaterThan(lease.token);
  });

  it("throttles a learner's first snapshot, but not its second or a voter's, which a majority may need", async () => {
    using send = vi.spyOn(MemoryTransfers.prototype, 'send');
    const cluster = new MemoryCluster({ options: { snapshotAfterMs: 50, snapshotAfterBytes: 500, logKeepBytes: 500 } });
    await lead(cluster, 'n1');
    cluster.kill('n3');
    for (let at = 0; at < 30; at++) await granted(cluster, 'n1', acquireOf(`d${at}`, { ttlMs: 600_000 }));
    cluster.start('n3');
    cluster.join('n4');
    await carryOut(cluster, 'n1', { type: 'add', node: N('n4'), peerAddress: 'n4:7201' });
    await cluster.run(2_000);
    await expectEqualStates(cluster);
    cluster.kill('n4');
    for (let at = 0; at < 30; at++) await granted(cluster, 'n1', acquireOf(`e${at}`, { ttlMs: 600_000 }));
    cluster.start('n4');
    await cluster.run(2_000);
    const sent = send.mock.calls.map(([, , { to, throttled }]) => `${to.node} ${throttled ? 'throttled' : 'at once'}`);
    expect(sent.filter((line) => line.startsWith('n3'))).toEqual(['n3 at once']);
    expect(sent.filter((line) => line.startsWith('n4'))).toEqual(['n4 throttled', 'n4 at once']);
  });

  it("replaces each lost disk in turn, including the leader's", async () => {
    const cluster = new MemoryCluster();
    await cluster.untilLeader();
    const leases = [await granted(cluster, 'n1', acquireOf('d0', { ttlMs: 60_000 }))];
    for (const name of ['n1', 'n2', 'n3']) {
      await lead(cluster, name);
      const { directory } = cluster.node(name).member;
      cluster.join(name);
      const [asked = ''] = others(cluster, name);
      const replaced = await carryOut(cluster, asked, { type: 'replace', node: N(name), peerAddress: undefined });
      const now = cluster.node(name).member.directory;
      expect(now).not.toBe(directory);
      expect(replaced.progress).toBe(`${name} is a member with its current data directory (${now})`);
      expect(parts(replaced)).toEqual(['n1 votes n1:7201', 'n2 votes n2:7201', 'n3 votes n3:7201']);
      const lease = await granted(cluster, name, acquireOf(`d${leases.length}`, { ttlMs: 60_000 }));
      expect(lease.token).toBeGreaterThan(leases.at(-1)?.token ?? 0);
      leases.push(lease);
    }
    const states = await renew(cluster, 'n1', ...leases);
    expect(states.map(({ type }) => type)).toEqual(['live', 'live', 'live', 'live']);
    await expectEqualStates(cluster);
    for (const name of cluster.nodes.keys()) expect(await alarmsOf(cluster, name)).toBe('');
  });

  it('moves a member to another address', async () => {
    const cluster = new MemoryCluster();
    await cluster.untilLeader();
    const moved = await carryOut(cluster, 'n1', { type: 'setAddress', node: N('n2'), peerAddress: 'elsewhere:7201' });
    expect(parts(moved)).toEqual(['n1 votes n1:7201', 'n2 votes elsewhere:7201', 'n3 votes n3:7201']);
  });
});

describe('a node that is not a member', () => {
  it('because its disk is new raises an alarm on itself and on the other nodes', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [lost = '', other = ''] = others(cluster, leader);
    cluster.join(lost);
    await cluster.run(3_000);
    const command = `fencepost member replace ${lost}`;
    for (const node of [leader, lost, other]) expect(await alarmsOf(cluster, node), node).toMatch(command);
  });

  it('knows only the initial directories, and does not ask to replace an already replaced member', async () => {
    const cluster = new MemoryCluster();
    await cluster.untilLeader();
    cluster.join('n1');
    await carryOut(cluster, 'n2', { type: 'replace', node: N('n1'), peerAddress: undefined });
    cluster.join('n3');
    await cluster.run(3_000);
    const alarms = await alarmsOf(cluster, 'n3');
    expect(alarms).toContain('member replace n3');
    expect(alarms).not.toContain('member replace n1');
  });

  it('after its removal rejects calls at once, and reports that it can be stopped', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    for (const node of [leader, others(cluster, leader)[0] ?? '']) {
      await carryOut(cluster, node, { type: 'remove', node: N(node) });
      await cluster.run(3_000);
      expect(await alarmsOf(cluster, node)).toMatch(/is not a member .* If it was removed, stop it/);
      const call = cluster.call(node, acquireOf('d'));
      expect(failureOf(await cluster.answered(call))).toMatchObject({ reason: 'NO_LEADER', outcome: 'not-done' });
      expect((call.answeredAt ?? Infinity) - call.sentAt).toBe(0);
      await granted(cluster, await cluster.untilLeader(), acquireOf(`after ${node}`.replace(' ', '/')));
    }
  });
});

describe('a membership change', () => {
  it('continues at another node when the leader dies at any point', { tags: [EXTENDED_TAG] }, async () => {
    for (let seed = 1; seed <= sized(10, 40); seed++) {
      const cluster = new MemoryCluster({ seed });
      const leader = await cluster.untilLeader();
      const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: 60_000 }));
      const [lost = '', other = ''] = others(cluster, leader);
      cluster.join(lost);
      const what = { type: 'replace', node: N(lost), peerAddress: undefined } as const;
      // The whole replacement takes about 10 ms here.
      cluster.after(seed / 3, () => {
        cluster.kill(leader);
      });
      cluster.after(2_000, () => {
        cluster.start(leader);
      });
      await carryOut(cluster, other, what);
      expect(await renew(cluster, lost, lease), `seed ${seed}`).toMatchObject([{ type: 'live' }]);
      await cluster.run(3_000);
      expect(parts(await carryOut(cluster, lost, what)), `seed ${seed}`).toHaveLength(3);
    }
  });

  it('that has to wait responds with its progress', async () => {
    const cluster = new MemoryCluster();
    await cluster.untilLeader();
    cluster.join('n4');
    cluster.stop('n4');
    const call = cluster.call('n2', {
      type: 'changeMembers',
      change: { type: 'add', node: N('n4'), peerAddress: 'n4:7201' },
      force: false,
    });
    const answer = responseOf(await cluster.answered(call));
    expect(answer.type === 'changeMembers' && !answer.done && answer.progress).toMatch('no response from n4:7201');
    expect((call.answeredAt ?? 0) - call.sentAt).toBeGreaterThanOrEqual(MEMBER_CHANGE_POLL_MS);
    expect((call.answeredAt ?? 0) - call.sentAt).toBeLessThan(2 * MEMBER_CHANGE_POLL_MS);
  });

  it('is neither acknowledged nor audited by a partitioned leader', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [gone = '', other = ''] = others(cluster, leader);
    const begun = cluster.call(leader, {
      type: 'changeMembers',
      change: { type: 'remove', node: N(gone) },
      force: false,
    });
    const { raft } = cluster.replica(leader).context;
    await cluster.until('the change to begin', () => !membershipOf(raft).settled);
    cluster.partition(leader, gone, other);
    const needless = cluster.call(leader, {
      type: 'changeMembers',
      change: { type: 'remove', node: N('n9') },
      force: false,
    });
    for (const call of [begun, needless])
      expect(failureOf(await cluster.answered(call))).toMatchObject({ reason: 'NO_LEADER' });
    expect(cluster.node(leader).logs.filter(({ level }) => level === 'audit')).toEqual([]);
    cluster.heal();
    const { members } = await carryOut(cluster, leader, { type: 'promote', node: N(gone) });
    expect(members).toHaveLength(3);
  });

  it('is audited by the leader once per step, with the caller, the change and the resulting members', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [lost = '', other = ''] = others(cluster, leader);
    const before = cluster.node(lost).member.directory;
    cluster.join(lost);
    await carryOut(cluster, other, { type: 'replace', node: N(lost), peerAddress: undefined });
    await carryOut(cluster, other, { type: 'replace', node: N(lost), peerAddress: undefined });
    const { directory } = cluster.node(lost).member;
    const lines = cluster.node(leader).logs.filter(({ level }) => level === 'audit');
    expect(lines).toMatchObject([
      {
        message: 'members changed',
        fields: { change: `replace ${lost}`, by: 'addr:test', learners: `${lost}/${directory}` },
      },
      { message: 'members changed', fields: { change: `replace ${lost}`, learners: '' } },
    ]);
    expect(lines[0]?.fields['voters']).toContain(before);
    expect(lines[1]?.fields['voters']).toContain(directory);
    expect(lines[1]?.fields['voters']).not.toContain(before);
  });

  it('that a dead leader began is audited by the next leader', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const [moved = '', other = ''] = others(cluster, leader);
    const move = { type: 'setAddress', node: N(moved), peerAddress: 'elsewhere:7201' } as const;
    cluster.call(leader, { type: 'changeMembers', change: move, force: true });
    await cluster.until('another to know of it', () =>
      [moved, other].some((name) => !membershipOf(cluster.replica(name).context.raft).settled),
    );
    cluster.kill(leader);
    await cluster.until('another leader', () => cluster.leader() !== undefined && cluster.leader() !== leader);
    const next = cluster.leader() ?? '';
    await cluster.run(3_000);
    expect(cluster.node(next).logs.filter(({ level }) => level === 'audit')).toMatchObject([
      { message: 'members changed', fields: { change: 'begun under an earlier leader', by: 'unknown' } },
    ]);
  });
});
