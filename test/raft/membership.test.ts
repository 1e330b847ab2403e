import { describe, expect, it } from 'vitest';
import type { Configuration, Member, Message, Roster } from '../../src/raft/types.js';
import { configurationAt, followers, isLeader, lastIndex, roleName } from '../../src/raft/view.js';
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

/** So many members have everything. Returns what the leader says to the last answer. */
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

describe('a change of the members', () => {
  it('is refused by who does not lead, who has committed nothing in its term, who hands over, and during another', () => {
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
    // The end of the change is not committed.
    change(core, [A, B]);
    expect(core.rejection()).toBe('reconfiguring');
    core.flush();
    proveAll(core, B);
    core.feed({ type: 'transfer', to: B });
    change(core, [A, B, C]);
    expect(core.rejection()).toBe('transferring');
  });

  it('takes one entry when the voters stay, in whatever order', () => {
    const core = leader();
    change(core, [C, B, A], [D]);
    expect(newest(core)).toEqual(configurationOf([C, B, A], { learners: [D] }));
    core.flush();
    proveAll(core, B);
    expect([lastIndex(core.raft), core.raft.commit]).toEqual([2, 2]);
  });

  it('of voters is joint, needs both halves, and is left once, by itself', () => {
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
    // B has gone, and counts no more.
    proveAll(core, B);
    expect(core.raft.commit).toBe(2);
    proveAll(core, E);
    expect([lastIndex(core.raft), core.raft.commit]).toEqual([3, 3]);
  });

  it('that an earlier leader began is left after the own no-op', () => {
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

  it('ends although no command is taken any more', () => {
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

  it('is taken back when another leader does not have it', () => {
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

  it('replaces the directory of a node in one step: at no time do both count as one', () => {
    const renewed = member('C', 'd2');
    const core = leader();
    change(core, [A, B, C], [renewed]);
    core.flush();
    proveAll(core, B);
    change(core, [A, B, renewed]);
    core.flush();
    // Two of the old half, and one of the new.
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

describe('what a leader knows of others', () => {
  it('stays when a learner is promoted', () => {
    const core = leader(configurationOf([A, B, C], { learners: [D] }));
    proveAll(core, D);
    change(core, [A, B, C, D]);
    expect(followers(core.raft)).toMatchObject([{}, {}, { member: D, match: 1, voter: true }]);
  });

  it('is forgotten when they go; what they still say counts for nothing, and begins anew when they return', () => {
    const core = leader(configurationOf([A, B], { learners: [D] }));
    proveAll(core, D);
    change(core, [A, B]);
    core.flush();
    proveAll(core, B, D);
    expect(followers(core.raft).map((follower) => follower.member)).toEqual([B]);
    change(core, [A, B], [D]);
    expect(followers(core.raft)).toMatchObject([{ member: B }, { member: D, match: 0, voter: false }]);
  });

  it('a round that waited for one who has gone is confirmed without it', () => {
    const core = leader(configurationOf([A, B]));
    core.feed({ type: 'confirm' });
    change(core, [A]);
    core.flush();
    proveAll(core, B);
    expect(core.effects).toContainEqual({ type: 'confirmed', round: 1 });
  });
});

describe('a leader that goes', () => {
  /** The joint entry is committed, the one that ends it has just been appended. */
  function leaving(): Core {
    const core = leader();
    change(core, [B, C]);
    core.flush();
    proveAll(core, B, C);
    expect(newest(core)).toEqual(configurationOf([B, C]));
    return core;
  }

  it('does not count itself, and leads until the change has ended', () => {
    const core = leaving();
    core.flush();
    proveAll(core, B);
    expect(core.raft.commit).toBe(2);
    expect(core.raft.role).toMatchObject({ type: 'leader', transfer: undefined });
    core.feed(proposal());
    expect(core.has('proposed')).toBe(true);
    core.flush();
    core.receive(core.ack(B, 1, 4));
    // The change has ended, and B has everything.
    expect(only(core.receive(core.ack(C, 1, 3)), 'timeoutNow')).toMatchObject([{ to: B }]);
    core.tick(1);
    expect(core.rejection()).toBeUndefined();
    core.feed(proposal());
    expect(core.rejection()).toBe('transferring');
    core.receive({ type: 'heartbeatReply', from: B, to: A, term: 2, round: 0, diskLow: false });
    expect(roleName(core.raft)).toBe('follower');
  });

  it('hands over to nobody who goes, too', () => {
    const core = leader();
    change(core, [A, B]);
    core.feed({ type: 'transfer', to: C });
    expect(core.rejection()).toBe('notVoter');
  });

  it('tries again when the hand-over fails, and serves in between', () => {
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

describe('who was removed', () => {
  it('is not told before that is committed: it may be the only one that can win', () => {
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

  it('asks when it hears nobody, until it is told; a learner, too', () => {
    const core = new Core(D, fresh(configurationOf([A, B, C], { learners: [D] })));
    const [asked] = core.tickUntil('preVote');
    core.receive({ type: 'preVoteReply', from: A, to: D, term: 1, granted: true, attempt: 1 });
    core.receive({ type: 'preVoteReply', from: B, to: D, term: 1, granted: true, attempt: 1 });
    expect([asked?.to, roleName(core.raft), core.raft.hard.term]).toEqual([A, 'follower', 0]);
    core.receive({ type: 'notMember', from: A, to: D, term: 1 });
    expect(core.tick(100)).toEqual([]);
  });

  it('campaigns as long as its removal is not committed, though its own log ends with it (thesis 4.2.2)', () => {
    const removal = { ...entry(2, 1), kind: 'configuration', configuration: configurationOf([B, C]) } as const;
    const joint = configurationOf([B, C], { outgoing: [A, B, C] });
    const begun = { ...entry(1, 1), kind: 'configuration', configuration: joint } as const;
    const core = new Core(A, fresh(VOTERS, { hard: { term: 1, vote: A }, entries: [begun, removal] }));
    core.elect(B, C);
    expect(isLeader(core.raft)).toBe(true);
  });
});
