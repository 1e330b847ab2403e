import { describe, expect, it } from 'vitest';
import type { Configuration, Member, Message, Roster } from '../../../src/core/raft/types.js';
import { configurationAt, followers, isLeader, lastIndex, roleName } from '../../../src/core/raft/view.js';
import { A, B, C, configurationOf, Core, entries, entry, fresh, member, only, optionsFor, proposal } from './kit.js';

const D = member('D');
const E = member('E');
const VOTERS = configurationOf([A, B, C]);

/** A leads term 1, and its no-op is committed. */
function leader(configuration: Configuration = VOTERS): Core {
  const core = new Core(A, fresh(configuration));
  const others = configuration.voters.filter((voter) => voter !== A);
  core.elect(...others);
  core.flush();
  proveAll(core, ...others);
  return core;
}

/** Acknowledges the whole log from each given member. Returns the messages that the leader sends in response. */
function proveAll(core: Core, ...from: Member[]): readonly Message[] {
  return from.flatMap((each) => core.receive(core.ack(each, 1, lastIndex(core.raft))));
}

function change(core: Core, voters: readonly Member[], learners: readonly Member[] = []): void {
  const to: Roster = { voters, learners, addresses: [] };
  core.feed({ type: 'reconfigure', to });
}

/** The newest configuration in the log. */
function newest(core: Core): Configuration {
  return configurationAt(core.raft, lastIndex(core.raft)).configuration;
}

describe('a membership change', () => {
  it('is rejected by a non-leader, before a commit in the term, during another change and during a transfer', () => {
    const core = new Core(A, fresh(VOTERS));
    change(core, [A, B]);
    expect(core.rejection()).toBe('notLeader');
    core.elect(B);
    core.flush();
    change(core, [A, B]);
    expect(core.rejection()).toBe('ownTermNotCommitted');
    proveAll(core, B);
    change(core, [A, B, C], [D]);
    expect(core.effects).toContainEqual({ type: 'proposed', index: 2, term: 1 });
    change(core, [A, B]);
    expect(core.rejection()).toBe('reconfiguring');
    core.flush();
    proveAll(core, B);
    change(core, [A, B]);
    expect(core.rejection()).toBeUndefined();
    core.flush();
    // The joint entry is committed in the same batch.
    core.feed({ type: 'message', message: core.ack(B, 1, 3) }, { type: 'reconfigure', to: configurationOf([A]) });
    expect([core.raft.commit, core.rejection()]).toEqual([3, 'reconfiguring']);
    // The entry that leaves the joint configuration is not committed yet.
    change(core, [A, B]);
    expect(core.rejection()).toBe('reconfiguring');
    core.flush();
    proveAll(core, B);
    core.feed({ type: 'transfer', to: B });
    change(core, [A, B, C]);
    expect(core.rejection()).toBe('transferring');
  });

  it('takes one entry when the voters stay the same, in any order', () => {
    const core = leader();
    change(core, [C, B, A], [D]);
    expect(newest(core)).toEqual(configurationOf([C, B, A], { learners: [D] }));
    core.flush();
    proveAll(core, B);
    expect([lastIndex(core.raft), core.raft.commit]).toEqual([2, 2]);
  });

  it('of voters uses a joint configuration, which needs both majorities and is left once, automatically', () => {
    const core = leader();
    change(core, [A, D, E]);
    expect(newest(core)).toEqual(configurationOf([A, D, E], { outgoing: [A, B, C] }));
    core.flush();
    proveAll(core, B, C);
    expect(core.raft.commit).toBe(1);
    proveAll(core, D);
    expect(core.raft.commit).toBe(2);
    expect(newest(core)).toEqual(configurationOf([A, D, E]));
    core.flush();
    core.tick(3);
    expect(lastIndex(core.raft)).toBe(3);
    // B has been removed and no longer counts.
    proveAll(core, B);
    expect(core.raft.commit).toBe(2);
    proveAll(core, E);
    expect([lastIndex(core.raft), core.raft.commit]).toEqual([3, 3]);
  });

  it('that an earlier leader started is completed after the new leader commits its no-op', () => {
    const joint = configurationOf([A, B], { outgoing: [A, B, C] });
    const begun = {
      index: 1,
      term: 1,
      kind: 'configuration',
      payload: new Uint8Array(1),
      configuration: joint,
    } as const;
    const core = new Core(A, fresh(VOTERS, { hard: { term: 1, vote: undefined }, entries: [begun] }));
    core.receive({ type: 'heartbeat', from: C, to: A, term: 1, commit: 1, round: 0 });
    core.feed({ type: 'applied', index: 1 });
    core.elect(B, C);
    core.flush();
    expect([lastIndex(core.raft), core.raft.commit]).toEqual([2, 1]);
    proveAll(core, B);
    expect(newest(core)).toEqual(configurationOf([A, B]));
    expect(lastIndex(core.raft)).toBe(3);
  });

  it('leaves the joint configuration even at the limit of uncommitted bytes', () => {
    const core = leader();
    change(core, [A, B]);
    core.flush();
    core.feed(proposal(optionsFor(A).maxUncommittedBytes, { exempt: true }));
    core.flush();
    core.receive(core.ack(B, 1, 2));
    core.feed(proposal());
    expect(core.rejection()).toBe('uncommittedLimit');
    expect(newest(core)).toEqual(configurationOf([A, B]));
  });

  it('is reverted when a new leader overwrites its entry', () => {
    const core = leader();
    change(core, [A, B, D], [E]);
    core.flush();
    const prev = { index: 1, term: 1 };
    const message = { type: 'append', from: B, to: A, term: 2, prev, entries: entries(2, 2), commit: 2, request: 1 };
    core.receive(message as Message);
    expect(newest(core)).toEqual(VOTERS);
    core.flush();
    core.feed({ type: 'applied', index: 2 });
    core.elect(C);
    expect(followers(core.raft).map((follower) => follower.member)).toEqual([B, C]);
  });

  it('replaces the directory of a node in one step, and counts the two directories as different members', () => {
    const renewed = member('C', 'd2');
    const core = leader();
    change(core, [A, B, C], [renewed]);
    core.flush();
    proveAll(core, B);
    change(core, [A, B, renewed]);
    core.flush();
    // A and C are a majority of the outgoing voters, but only A is an incoming voter.
    proveAll(core, C);
    expect(core.raft.commit).toBe(2);
    proveAll(core, renewed);
    expect(core.raft.commit).toBe(3);
    core.flush();
    proveAll(core, C);
    expect(core.raft.commit).toBe(3);
    proveAll(core, renewed);
    expect(core.raft.commit).toBe(4);
    expect(newest(core)).toEqual(configurationOf([A, B, renewed]));
  });
});

describe('the progress that a leader tracks for a member', () => {
  it('is kept when a learner is promoted', () => {
    const core = leader(configurationOf([A, B, C], { learners: [D] }));
    proveAll(core, D);
    change(core, [A, B, C, D]);
    expect(followers(core.raft)).toMatchObject([{}, {}, { member: D, match: 1, voter: true }]);
  });

  it('is dropped on removal, is not revived by late responses, and starts from 0 when the member returns', () => {
    const core = leader(configurationOf([A, B], { learners: [D] }));
    proveAll(core, D);
    change(core, [A, B]);
    core.flush();
    proveAll(core, B, D);
    expect(followers(core.raft).map((follower) => follower.member)).toEqual([B]);
    change(core, [A, B], [D]);
    expect(followers(core.raft)).toMatchObject([{ member: B }, { member: D, match: 0, voter: false }]);
  });

  it('no longer blocks a ReadIndex round once the member is removed', () => {
    const core = leader(configurationOf([A, B]));
    core.feed({ type: 'confirm' });
    change(core, [A]);
    core.flush();
    proveAll(core, B);
    expect(core.effects).toContainEqual({ type: 'confirmed', round: 1 });
  });
});

describe('a leader that removes a voter', () => {
  /** A is removing itself. The joint entry is committed, and the entry that leaves it has just been appended. */
  function leaving(): Core {
    const core = leader();
    change(core, [B, C]);
    core.flush();
    proveAll(core, B, C);
    expect(newest(core)).toEqual(configurationOf([B, C]));
    return core;
  }

  it('does not count itself if it is that voter, and leads until the change is complete', () => {
    const core = leaving();
    core.flush();
    proveAll(core, B);
    expect(core.raft.commit).toBe(2);
    expect(core.raft.role).toMatchObject({ type: 'leader', transfer: undefined });
    core.feed(proposal());
    expect(core.has('proposed')).toBe(true);
    core.flush();
    core.receive(core.ack(B, 1, 4));
    // The change is complete, and B has the whole log.
    expect(only(core.receive(core.ack(C, 1, 3)), 'timeoutNow')).toMatchObject([{ to: B }]);
    core.tick(1);
    expect(core.rejection()).toBeUndefined();
    core.feed(proposal());
    expect(core.rejection()).toBe('transferring');
    core.receive({ type: 'heartbeatReply', from: B, to: A, term: 2, round: 0, diskLow: false });
    expect(roleName(core.raft)).toBe('follower');
  });

  it('does not transfer leadership to that voter', () => {
    const core = leader();
    change(core, [A, B]);
    core.feed({ type: 'transfer', to: C });
    expect(core.rejection()).toBe('notVoter');
  });

  it('retries a failed leadership transfer if it is that voter, and accepts proposals in between', () => {
    const core = leaving();
    core.flush();
    const orders = only(proveAll(core, B, C), 'timeoutNow');
    for (let tick = 0; tick < 10; tick++) {
      core.receive({ type: 'heartbeatReply', from: C, to: A, term: 1, round: 0, diskLow: false });
      core.receive({ type: 'heartbeatReply', from: B, to: A, term: 1, round: 0, diskLow: false });
      orders.push(...only(core.feed({ type: 'tick' }, proposal()), 'timeoutNow'));
    }
    expect(orders).toHaveLength(1);
    expect(core.has('transferAborted')).toBe(true);
    expect(core.has('proposed')).toBe(true);
    core.flush();
    expect(only(proveAll(core, B, C), 'timeoutNow')).toHaveLength(1);
    expect(isLeader(core.raft)).toBe(true);
  });
});

describe('a removed member', () => {
  it('is not told until the removal is committed, because it may be the only electable node', () => {
    const core = leader();
    change(core, [A, D, E]);
    core.flush();
    proveAll(core, B, D);
    core.flush();
    const last = { index: 3, term: 1 };
    const asked = { type: 'preVote', from: B, to: A, term: 2, last, attempt: 1 } as const;
    expect(core.receive(asked)).toMatchObject([{ type: 'preVoteReply', granted: false }]);
    proveAll(core, E);
    expect(core.receive(asked)).toMatchObject([{ type: 'notMember', to: B }]);
  });

  it('or a learner sends pre-votes without campaigning when it hears no leader, until it gets notMember', () => {
    const core = new Core(D, fresh(configurationOf([A, B, C], { learners: [D] })));
    const [asked] = core.tickUntil('preVote');
    core.receive({ type: 'preVoteReply', from: A, to: D, term: 1, granted: true, attempt: 1 });
    core.receive({ type: 'preVoteReply', from: B, to: D, term: 1, granted: true, attempt: 1 });
    expect([asked?.to, roleName(core.raft), core.raft.hard.term]).toEqual([A, 'follower', 0]);
    core.receive({ type: 'notMember', from: A, to: D, term: 1 });
    expect(core.tick(100)).toEqual([]);
  });

  it('campaigns while its removal is uncommitted, even if its own log ends with it (Raft thesis §4.2.2)', () => {
    const removal = { ...entry(2, 1), kind: 'configuration', configuration: configurationOf([B, C]) } as const;
    const joint = configurationOf([B, C], { outgoing: [A, B, C] });
    const begun = { ...entry(1, 1), kind: 'configuration', configuration: joint } as const;
    const core = new Core(A, fresh(VOTERS, { hard: { term: 1, vote: A }, entries: [begun, removal] }));
    core.elect(B, C);
    expect(isLeader(core.raft)).toBe(true);
  });
});
