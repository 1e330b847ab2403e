import { describe, expect, it } from 'vitest';
import { committedMembers, outranks, replacementOf } from '../../../src/core/raft/replacement.js';
import type { Configuration, Member } from '../../../src/core/raft/types.js';
import { A, B, C, configurationOf, Core, entry, fresh, member } from './kit.js';

const NEW = member('C', 'd2');
const BEFORE = configurationOf([A, B, C]);
const LEARNING = configurationOf([A, B, C], { learners: [NEW] });
const JOINT = configurationOf([A, B, NEW], { outgoing: [A, B, C] });
const AFTER = configurationOf([A, B, NEW]);

/** A core that has committed `first`, and has the `later` configurations from index 1 on. */
function raftOf(self: Member, first: Configuration, ...later: Configuration[]) {
  const entries = later.map((configuration, at) => ({
    ...entry(at + 1, 1),
    kind: 'configuration' as const,
    configuration,
  }));
  return new Core(self, fresh(first, { entries, hard: { term: 1, vote: undefined } })).raft;
}

it('a report omits uncommitted changes', () => {
  expect(committedMembers(raftOf(A, BEFORE, LEARNING, JOINT, AFTER))).toEqual({ index: 0, members: [A, B, C] });
});

it.each([
  ['retires a replaced voter', raftOf(C, BEFORE), [A, B, NEW], NEW],
  ['retires a replaced learner', raftOf(C, configurationOf([A], { learners: [C] })), [A, NEW], NEW],
  ['spares a member during its replacement', raftOf(C, BEFORE), [A, B, C, NEW], undefined],
  ['spares a removed member', raftOf(C, BEFORE), [A, B], undefined],
  ['spares a new member with an empty log', raftOf(NEW, BEFORE), [A, B, C], undefined],
  ['spares a new member whose addition may be overwritten', raftOf(NEW, BEFORE, LEARNING), [A, B, C], undefined],
  ['spares a member that knows more', raftOf(NEW, BEFORE, BEFORE, LEARNING, JOINT), [A, B, C], undefined],
])('a report %s', (_, raft, members, replacement) => {
  expect(replacementOf(raft, { index: 1, members })).toEqual(replacement);
});

describe('between two processes of one node, a peer', () => {
  const at = (who: Member, index: number) => ({ ...who, last: { index, term: 1 } });

  it.each([
    ['the listed one, also of an older release', AFTER, NEW, C],
    ['the learner of a replacement', LEARNING, at(NEW, 0), at(C, 1)],
    ['the incoming voter', JOINT, at(NEW, 1), at(C, 1)],
    ['the old one after an abandoned replacement', BEFORE, at(C, 1), at(NEW, 1)],
    ['an unlisted one that knows more than itself', BEFORE, at(NEW, 9), at(C, 1)],
    ['the later log, if both know more than itself', BEFORE, at(NEW, 9), at(C, 5)],
  ])('prefers %s', (_, configuration, winner, loser) => {
    const raft = raftOf(A, BEFORE, configuration);
    expect([outranks(raft, winner, loser), outranks(raft, loser, winner)]).toEqual([true, false]);
  });

  it('prefers no copy of the same directory', () => {
    expect(outranks(raftOf(A, BEFORE), at(C, 9), at(C, 0))).toBe(false);
  });
});
