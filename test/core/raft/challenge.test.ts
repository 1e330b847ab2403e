/** A follower replaces a leader that fails halfway, but only by a better one. */
import { describe, expect, it } from 'vitest';
import type { Member, Message, PathState } from '../../../src/core/raft/types.js';
import { A, B, C, configurationOf, Core, fresh, only, proposal } from './kit.js';

const VOTERS = configurationOf([A, B, C]);

/** B follows A in term 1. */
function follower(toLeader: PathState, toOther: PathState): Core {
  const core = new Core(B, fresh(VOTERS));
  core.feed({ type: 'path', node: A.node, state: toLeader }, { type: 'path', node: C.node, state: toOther });
  listen(core, 1);
  core.flush();
  return core;
}

/** Delivers a heartbeat at each tick, and returns the pre-votes that the follower asks for meanwhile. */
function listen(core: Core, ticks: number, stuck = false) {
  const heartbeat: Message = { type: 'heartbeat', from: A, to: B, term: 1, commit: 0, round: 0, stuck };
  const sent = Array.from({ length: ticks }, () => [...core.receive(heartbeat), ...core.tick(1)]);
  return only(sent.flat(), 'preVote');
}

function grantsPreVote(core: Core, from: Member): boolean | undefined {
  const replies = core.receive({ type: 'preVote', from, to: B, term: 3, attempt: 1, last: { index: 9, term: 1 } });
  return only([...replies, ...core.flush()], 'preVoteReply')[0]?.granted;
}

describe('a follower that hears its leader', () => {
  it.each<[PathState, PathState, boolean, boolean]>([
    ['late', 'steady', false, true],
    ['steady', 'steady', true, true],
    ['steady', 'steady', false, false],
    ['recovering', 'steady', false, false],
    ['late', 'late', true, false],
    ['late', 'recovering', true, false],
    ['late', 'unknown', true, false],
  ])('with a %s path to it, a %s other path and stuck=%s doubts it: %s', (toLeader, toOther, stuck, doubts) => {
    const core = follower(toLeader, toOther);
    expect(listen(core, 40, stuck).length > 0).toBe(doubts);
    expect(grantsPreVote(core, C)).toBe(doubts);
    expect([core.raft.role.type, core.raft.leader, core.raft.hard.term]).toEqual(['follower', A, 1]);
  });

  it.each([
    ['late', 'candidate'],
    ['steady', 'follower'],
  ] as const)('and wins its poll while the path is %s becomes a %s', (state, role) => {
    const core = follower('late', 'steady');
    const attempt = listen(core, 10).at(-1)?.attempt ?? NaN;
    core.feed({ type: 'path', node: A.node, state });
    core.receive({ type: 'preVoteReply', from: C, to: B, term: 2, granted: true, attempt });
    expect(core.raft.role.type).toBe(role);
  });
});

it('the test writes of frequent probes do not keep a follower from doubting a stuck leader', () => {
  const core = follower('steady', 'steady');
  const preVotes = Array.from({ length: 40 }, () => {
    core.feed({ type: 'sync' });
    core.flush();
    return listen(core, 1, true);
  });
  expect(preVotes.flat()).not.toEqual([]);
});

it('a doubted leader gets no pre-vote at first, and gets one if no better leader emerges', () => {
  const core = follower('steady', 'steady');
  listen(core, 40, true);
  core.receive({ type: 'vote', from: C, to: B, term: 2, attempt: 1, last: { index: 0, term: 0 }, transfer: false });
  core.flush();
  core.tick(30);
  expect(grantsPreVote(core, A)).toBe(false);
  core.tick(30);
  expect(grantsPreVote(core, A)).toBe(true);
});

it('a leader says that it is stuck from an election timeout without a commit until the next commit', () => {
  const core = new Core(A, fresh(VOTERS));
  core.elect(B, C);
  core.flush();
  const saysStuckAfter = (ticks: number): boolean => {
    const reply: Message = { type: 'heartbeatReply', from: B, to: A, term: 1, round: 0, diskLow: false };
    const sent = Array.from({ length: ticks }, () => [...core.receive(reply), ...core.tick(1)]);
    return only(sent.flat(), 'heartbeat').at(-1)?.stuck === true;
  };
  expect([saysStuckAfter(18), saysStuckAfter(4)]).toEqual([false, true]);
  core.receive(core.ack(B, 1, 1));
  expect(saysStuckAfter(40)).toBe(false);
  core.feed(proposal());
  expect([saysStuckAfter(18), saysStuckAfter(4)]).toEqual([false, true]);
});

describe('a follower whose leader may pause', () => {
  const pauseTicks = 200;

  /** The follower receives `messages` before each tick. */
  function ticksUntilPreVote(core: Core, ...messages: Message[]): number {
    for (let ticks = 1; ticks < 10 * pauseTicks; ticks++) {
      for (const message of messages) core.receive(message);
      if (only(core.feed({ type: 'tick', pauseTicks, slowTicks: 4 * pauseTicks }), 'preVote').length > 0) return ticks;
    }
    return Infinity;
  }

  it('waits out the pause before it campaigns', () => {
    const core = follower('steady', 'steady');
    const { timeout, elapsed } = core.raft.timer;
    expect(ticksUntilPreVote(core)).toBe(timeout - elapsed + pauseTicks);
  });

  it('does not wait for a leader that has exited', () => {
    const core = follower('steady', 'steady');
    core.feed({ type: 'peerDown', leader: A, term: 1 });
    expect(ticksUntilPreVote(core)).toBeLessThan(core.raft.options.electionMinTicks);
  });

  function wait(core: Core, ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) core.feed({ type: 'tick', pauseTicks, slowTicks: 4 * pauseTicks });
  }

  function grantsPreVote(core: Core, from: Member, term = 2): boolean {
    const sent = core.receive({ type: 'preVote', from, to: B, term, last: { index: 99, term: 1 }, attempt: 1 });
    return only([...sent, ...core.flush()], 'preVoteReply').some(({ granted }) => granted);
  }

  it.for(['steady', 'late'] as const)('supports no other candidate during the pause, with a %s path', (path) => {
    const core = follower('steady', 'steady');
    core.feed({ type: 'path', node: A.node, state: path });
    wait(core, pauseTicks - 1);
    expect(grantsPreVote(core, C)).toBe(false);
    wait(core, core.raft.options.electionMinTicks);
    expect(grantsPreVote(core, C)).toBe(true);
  });

  it('does not wait for a leader that has stepped down', () => {
    const core = follower('steady', 'steady');
    wait(core, 1);
    // This request is left over from the campaign that made A the leader.
    expect(grantsPreVote(core, A, 1)).toBe(false);
    expect(grantsPreVote(core, C)).toBe(false);
    expect(grantsPreVote(core, A)).toBe(true);
  });

  it.each([
    ['late', false, 4],
    ['steady', true, 1],
  ] as const)('with a %s path and stuck=%s challenges it after %i pauses', (state, stuck, pauses) => {
    const core = follower('steady', 'steady');
    core.feed({ type: 'path', node: A.node, state });
    const ticks = ticksUntilPreVote(core, { type: 'heartbeat', from: A, to: B, term: 1, commit: 0, round: 0, stuck });
    expect(Math.floor(ticks / pauseTicks)).toBe(pauses);
  });
});
