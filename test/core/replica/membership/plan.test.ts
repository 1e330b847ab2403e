/** Tests the next step that a leader chooses for a membership change, given the facts that it knows. */
import { describe, expect, it } from 'vitest';
import type { MemberChange } from '../../../../src/base/api.js';
import type { DirectoryId, Incarnation, NodeId } from '../../../../src/base/ids.js';
import type { Member } from '../../../../src/core/raft/types.js';
import { type MemberFacts, nextStep } from '../../../../src/core/replica/membership/plan.js';
import type { Identity } from '../../../../src/core/replica/types.js';

const N = (name: string) => name as NodeId;
/** `n3/b`: node n3 with directory b. */
function members(text: string): Member[] {
  return text.split(' ').flatMap((part) => {
    const [node = '', directory = ''] = part.split('/');
    return part === '' ? [] : [{ node: N(node), directory: directory as DirectoryId }];
  });
}

interface Given {
  readonly voters?: string;
  readonly learners?: string;
  /** The members that respond to the leader. The default is all. */
  readonly heard?: string;
  /** The match index of each follower. The default is all 5 000 entries. */
  readonly match?: number;
  /** The members that fail halfway. */
  readonly impaired?: string;
  /** The log index of the configuration. */
  readonly since?: number;
}

/** n1 leads and has 5 000 entries. */
function factsOf(given: Given): MemberFacts {
  const { voters = 'n1/a n2/a n3/a', learners = '', heard, match = 5_000, since = 7, impaired = '' } = given;
  const roster = { voters: members(voters), learners: members(learners) };
  const all = [...roster.voters, ...roster.learners];
  const active = heard === undefined ? all : members(heard);
  const nodes = [...new Set(all.map(({ node }) => node))];
  return {
    self: { node: N('n1'), directory: 'a' as DirectoryId },
    cluster: 'test',
    incarnation: 'i',
    clusterVersion: 2,
    roster: { ...roster, addresses: nodes.map((node) => ({ node, peerAddress: `${node}:1` })) },
    since,
    lastIndex: 5_000,
    untested: [],
    draining: [],
    rolledBack: [],
    impaired: members(impaired).map((member) => ({ member, reason: `${member.node} is stuck` })),
    followers: all.slice(1).map((member) => ({
      member,
      match,
      active: active.some(({ node, directory }) => node === member.node && directory === member.directory),
      diskLow: false,
      voter: true,
    })),
  };
}

/** The identity of the process at the address: its node, directory, cluster and incarnation. */
function runs(
  node: string,
  directory: string,
  more: { cluster?: string; incarnation?: string; format?: number } = {},
): Identity {
  const { cluster = 'test', incarnation = '', format = 2 } = more;
  return {
    type: 'answered',
    format,
    cluster,
    incarnation: incarnation as Incarnation,
    node: N(node),
    directory: directory as DirectoryId,
  };
}

/** Returns the next step as a string: the target roster, or else the type or reason with the progress message. */
function next(change: MemberChange, given: Given = {}, found?: Identity, force = false): string {
  const step = nextStep(factsOf(given), { change, force }, found);
  switch (step.type) {
    case 'reconfigure': {
      const { voters, learners, addresses } = step.to;
      const list = (all: readonly Member[]) => all.map(({ node, directory }) => `${node}/${directory}`).join(' ');
      return `${list(voters)} | ${list(learners)} | ${addresses.map(({ peerAddress }) => peerAddress).join(' ')}`;
    }
    case 'refuse':
      return `${step.reason}: ${step.progress}`;
    case 'identify':
    case 'transfer':
    case 'wait':
    case 'done':
      return `${step.type}: ${step.progress}`;
  }
}

const NOBODY: Identity = { type: 'failed', reason: 'ECONNREFUSED' };

describe('add', () => {
  const add = { type: 'add', node: N('n4'), peerAddress: 'n4:1' } as const;

  it('identifies the process at the address, then lists it as a learner', () => {
    expect(next(add)).toBe('identify: identifying the process at n4:1');
    expect(next(add, {}, NOBODY)).toMatch(/^wait: no response from n4:1 \(ECONNREFUSED\): start n4 there/);
    expect(next(add, {}, runs('n4', 'b'))).toBe('n1/a n2/a n3/a | n4/b | n1:1 n2:1 n3:1 n4:1');
    expect(next(add, { learners: 'n4/b' })).toMatch(/^done: n4 is a learner; fencepost member promote n4/);
    expect(next(add, { voters: 'n1/a n4/b' })).toBe('done: n4 is a voter');
  });

  it('is rejected if the cluster has seven members, counting learners', () => {
    const six = 'n1/a n2/a n3/a n5/a n6/a n7/a';
    expect(next(add, { voters: six, learners: 'n7/b' })).toBe('identify: identifying the process at n4:1');
    expect(next(add, { voters: six, learners: 'n8/a' })).toBe(
      'MEMBER_REFUSED: a cluster has at most 7 members, and this one has n1, n2, n3, n5, n6, n7, n8: ' +
        'remove one first, with fencepost member remove',
    );
  });

  it('rejects another node, cluster or incarnation, and an existing member', () => {
    expect(next(add, {}, runs('n5', 'b'))).toBe('MEMBER_REFUSED: the process at n4:1 is n5, not n4');
    expect(next(add, {}, runs('n4', 'b', { cluster: 'prod' }))).toMatch(
      /^MEMBER_REFUSED: .* belongs to cluster prod, not test/,
    );
    expect(next(add, {}, runs('n4', 'b', { incarnation: 'old' }))).toMatch(
      /^MEMBER_REFUSED: .* start it with an empty one/,
    );
    // The same incarnation means a repeated call or a former member.
    expect(next(add, {}, runs('n4', 'b', { incarnation: 'i' }))).toContain('| n4/b |');
    expect(next({ ...add, node: N('n2') })).toMatch(/^MEMBER_REFUSED: n2 is already a member, at n2:1: /);
  });
});

describe('promote', () => {
  const promote = { type: 'promote', node: N('n4') } as const;
  const learners = 'n4/b';

  it('waits until the learner responds and has nearly caught up, at least to its own admission', () => {
    expect(next(promote, { learners })).toBe('n1/a n2/a n3/a n4/b |  | n1:1 n2:1 n3:1 n4:1');
    expect(next(promote, { learners, match: 4_000 })).toContain('n4/b |  |');
    expect(next(promote, { learners, match: 3_999 })).toBe('wait: n4 is catching up: it lacks 1001 of 5000 entries');
    expect(next(promote, { learners, match: 4_999, since: 5_000 })).toMatch(/^wait: .* lacks 1 of 5000 entries/);
    expect(next(promote, { learners, heard: 'n2/a n3/a' })).toMatch(/^wait: n4 has not responded/);
  });

  it('does nothing for a voter, and is rejected for a non-member or a member that is being replaced', () => {
    expect(next({ ...promote, node: N('n2') })).toBe('done: n2 is a voter');
    expect(next(promote)).toBe('UNKNOWN_MEMBER: n4 is not a member; the members are n1, n2, n3');
    expect(next({ ...promote, node: N('n3') }, { learners: 'n3/b' })).toMatch(
      /^MEMBER_REFUSED: .*member replace n3 to continue/,
    );
  });
});

describe('remove', () => {
  const remove = { type: 'remove', node: N('n2') } as const;

  it('removes all directories of the node, but keeps its address so that outgoing voters stay reachable', () => {
    expect(next(remove, { learners: 'n2/b n4/a' })).toBe('n1/a n3/a | n4/a | n1:1 n2:1 n3:1 n4:1');
    expect(next({ ...remove, node: N('n9') })).toBe(
      'done: n9 is not a member; the members are n1, n2, n3. If its node still runs, stop it and delete its data directory',
    );
  });

  it('needs force if the leader would not reach a majority, and never removes the last voter', () => {
    expect(next(remove, { heard: 'n2/a' })).toMatch(
      /^WOULD_LOSE_QUORUM: the new configuration would have 2 voters, .* has no response from n3: /,
    );
    expect(next(remove, { heard: 'n2/a' }, undefined, true)).toBe('n1/a n3/a |  | n1:1 n2:1 n3:1');
    expect(next({ ...remove, node: N('n3') }, { heard: 'n2/a' })).toBe('n1/a n2/a |  | n1:1 n2:1 n3:1');
    expect(next(remove, { voters: 'n1/a n3/a', learners: 'n2/a', heard: '' })).toContain('n1/a n3/a |  |');
    expect(next({ ...remove, node: N('n1') }, { voters: 'n1/a' }, undefined, true)).toMatch(
      /^WOULD_LOSE_QUORUM: n1 is the only/,
    );
  });

  it('does not count on a voter that fails halfway, but removes one', () => {
    expect(next(remove, { impaired: 'n3/a' })).toMatch(/^WOULD_LOSE_QUORUM: .*\(n3 is stuck\): repair them first/);
    expect(next(remove, { impaired: 'n3/a' }, undefined, true)).toContain('n1/a n3/a |');
    expect(next(remove, { impaired: 'n2/a' })).toContain('n1/a n3/a |');
  });

  it('leaves the removal of the leader to its successor, unless it is forced or bound to fail', () => {
    const own = { ...remove, node: N('n1') };
    expect(next(own)).toBe('transfer: n1 first transfers its leadership');
    expect(next(own, {}, undefined, true)).toContain('n2/a n3/a |');
    expect(next(own, { heard: 'n2/a' })).toMatch(/^WOULD_LOSE_QUORUM/);
  });

  it('waits while a new leader does not yet know which members respond', () => {
    expect(next(remove, { match: 0 })).toMatch(
      /^wait: the new configuration would have 2 voters, .* has no response from n3 yet/,
    );
  });
});

describe('replace', () => {
  const replace = { type: 'replace', node: N('n3'), peerAddress: undefined } as const;
  const lost = { heard: 'n2/a n3/b' };

  it('adds the new directory as a learner, then swaps it for the old one', () => {
    expect(next(replace, lost)).toBe('identify: identifying the process at n3:1');
    expect(next(replace, lost, runs('n3', 'b'))).toBe('n1/a n2/a n3/a | n3/b | n1:1 n2:1 n3:1');
    expect(next(replace, { ...lost, learners: 'n3/b', match: 7 }, runs('n3', 'b'))).toMatch(/^wait: n3 is catching up/);
    expect(next(replace, { ...lost, learners: 'n3/b' }, runs('n3', 'b'))).toBe('n1/a n2/a n3/b |  | n1:1 n2:1 n3:1');
    expect(next(replace, { voters: 'n1/a n2/a n3/b' }, runs('n3', 'b'))).toMatch(
      /^done: n3 is a member with its current data/,
    );
  });

  it('follows the directory that the node now has, whether it is a third one or the old one', () => {
    const given = { ...lost, learners: 'n3/b' };
    expect(next(replace, given, runs('n3', 'c'))).toBe('n1/a n2/a n3/a | n3/c | n1:1 n2:1 n3:1');
    expect(next(replace, given, runs('n3', 'a', { incarnation: 'i' }))).toBe('n1/a n2/a n3/a |  | n1:1 n2:1 n3:1');
  });

  it('looks for the node at a new address if one is given', () => {
    const moved = { ...replace, peerAddress: 'new:1' };
    expect(next(moved, lost)).toBe('identify: identifying the process at new:1');
    expect(next(moved, lost, runs('n3', 'b'))).toBe('n1/a n2/a n3/a | n3/b | n1:1 n2:1 new:1');
    expect(next(moved, {}, runs('n3', 'a', { incarnation: 'i' }))).toBe('n1/a n2/a n3/a |  | n1:1 n2:1 new:1');
  });

  it('works for a learner, but not for the leader', () => {
    const learner = { ...replace, node: N('n4') };
    expect(next(learner, { learners: 'n4/a' }, runs('n4', 'b'))).toBe('n1/a n2/a n3/a | n4/b | n1:1 n2:1 n3:1 n4:1');
    expect(next(learner, { learners: 'n4/b' }, runs('n4', 'b'))).toMatch(/^done: /);
    expect(next({ ...replace, node: N('n1') }, {}, runs('n1', 'b'))).toBe(
      'MEMBER_REFUSED: n1 is running as the leader: stop it first',
    );
    expect(next(learner, {})).toMatch(/^UNKNOWN_MEMBER: /);
  });
});

describe('set-address', () => {
  const move = { type: 'setAddress', node: N('n3'), peerAddress: 'new:1' } as const;

  it('requires the member to respond at the new address, unless it is forced', () => {
    const to = 'n1/a n2/a n3/a |  | n1:1 n2:1 new:1';
    expect(next(move)).toBe('identify: identifying the process at new:1');
    expect(next(move, {}, runs('n3', 'a', { incarnation: 'i' }))).toBe(to);
    expect(next(move, {}, runs('n3', 'b'))).toMatch(/^MEMBER_REFUSED: .*fencepost member replace n3 new:1/);
    expect(next(move, {}, NOBODY)).toMatch(/^MEMBER_REFUSED: no response from new:1 .* start n3 there first/);
    expect(next(move, {}, undefined, true)).toBe(to);
    expect(next({ ...move, peerAddress: 'n3:1' })).toBe('done: the address of n3 is n3:1');
  });
});
