import { assert } from '../base/assert.js';
import { keyOf } from './member.js';
import type { Configuration, MemberKey } from './types.js';

/** The voter sets that each need a majority: one set, or the incoming and outgoing sets of a joint configuration. */
export type Halves = readonly (readonly MemberKey[])[];

/** Returns the voter sets of `configuration`. Learners belong to none. */
export function halvesOf(configuration: Configuration): Halves {
  assert(configuration.voters.length > 0, 'a configuration must have at least one voter');
  const halves = [configuration.voters, configuration.outgoing].filter((half) => half.length > 0);
  const keys = halves.map((half) => half.map(keyOf));
  for (const half of keys)
    assert(new Set(half).size === half.length, () => `voters must be distinct: ${half.join(', ')}`);
  return keys;
}

/**
 * Returns the highest value that a majority of every voter set has reached. `valueOf` is called only for listed voters.
 *
 * Elections, commits, ReadIndex rounds and check-quorum all use this function. None of them can therefore count a
 * learner, count an unlisted directory, or take a majority of the union of the sets.
 */
export function quorumValue(halves: Halves, valueOf: (voter: MemberKey) => number): number {
  assert(halves.length > 0, 'a quorum needs at least one voter set');
  let reached = Infinity;
  for (const half of halves) {
    const values = half.map(valueOf).sort((left, right) => right - left);
    const ofMajority = values[Math.floor(values.length / 2)];
    assert(ofMajority !== undefined, 'a voter set is empty');
    reached = Math.min(reached, ofMajority);
  }
  return reached;
}

/** Returns the state of an election. It is `lost` when the outstanding votes can no longer win it. */
export function countVotes(halves: Halves, votes: ReadonlyMap<MemberKey, boolean>): 'won' | 'lost' | 'open' {
  if (quorumValue(halves, (voter) => (votes.get(voter) === true ? 1 : 0)) === 1) return 'won';
  return quorumValue(halves, (voter) => (votes.get(voter) === false ? 0 : 1)) === 0 ? 'lost' : 'open';
}
