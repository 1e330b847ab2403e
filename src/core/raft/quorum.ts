import { assert } from '../../base/assert.js';
import { keyOf } from './member.js';
import type { Configuration, MemberKey } from './types.js';

/** The voter sets that each need a majority: one set, or the incoming and outgoing sets of a joint configuration. */
export type VoterSets = readonly (readonly MemberKey[])[];

/** Returns the voter sets of `configuration`. Learners belong to none. */
export function voterSetsOf(configuration: Configuration): VoterSets {
  assert(configuration.voters.length > 0, 'a configuration must have at least one voter');
  const voterSets = [configuration.voters, configuration.outgoing].filter((voterSet) => voterSet.length > 0);
  const keys = voterSets.map((voterSet) => voterSet.map(keyOf));
  for (const voterSet of keys)
    assert(new Set(voterSet).size === voterSet.length, () => `voters must be distinct: ${voterSet.join(', ')}`);
  return keys;
}

/**
 * Returns the highest value that a majority of every voter set has reached. `valueOf` is called only for listed voters.
 *
 * Elections, commits, ReadIndex rounds and check-quorum all use this function. None of them can therefore count a
 * learner, count an unlisted directory, or take a majority of the union of the sets.
 */
export function quorumValue(voterSets: VoterSets, valueOf: (voter: MemberKey) => number): number {
  assert(voterSets.length > 0, 'a quorum needs at least one voter set');
  let reached = Infinity;
  for (const voterSet of voterSets) {
    const values = voterSet.map(valueOf).sort((left, right) => right - left);
    const ofMajority = values[Math.floor(values.length / 2)];
    assert(ofMajority !== undefined, 'a voter set is empty');
    reached = Math.min(reached, ofMajority);
  }
  return reached;
}

/** Returns the state of an election. It is `lost` when the outstanding votes can no longer win it. */
export function countVotes(voterSets: VoterSets, votes: ReadonlyMap<MemberKey, boolean>): 'won' | 'lost' | 'open' {
  if (quorumValue(voterSets, (voter) => (votes.get(voter) === true ? 1 : 0)) === 1) return 'won';
  return quorumValue(voterSets, (voter) => (votes.get(voter) === false ? 0 : 1)) === 0 ? 'lost' : 'open';
}
