/** Decides from the hashes of one index which members have diverged. The leader's hash counts like any other. */
import type { MemberHash } from '../../base/generated/internal.js';
import type { NodeId } from '../../base/ids.js';
import { keyOf } from '../../core/raft/member.js';
import { countVotes, voterSetsOf } from '../../core/raft/quorum.js';
import type { Configuration } from '../../core/raft/types.js';

/**
 * Returns the members whose hash differs from that of a quorum. A majority of the compared members would not be enough:
 * a damaged member passes its state on in snapshots, and such a group could outnumber the healthy members that responded.
 * The quorum also remains when the others stop, so the cluster stays available.
 */
export function divergedMembers(configuration: Configuration, hashes: readonly MemberHash[]): readonly MemberHash[] {
  const voterSets = voterSetsOf(configuration);
  for (const { hash } of hashes) {
    const votes = new Map(hashes.map((each) => [keyOf(each), each.hash === hash]));
    if (countVotes(voterSets, votes) === 'won') return hashes.filter((each) => each.hash !== hash);
  }
  return [];
}

/** Lists the nodes by hash, the largest group first. */
export function describeHashes(hashes: readonly MemberHash[]): string {
  const groups = new Map<string, NodeId[]>();
  for (const { node, hash } of hashes) groups.set(hash, [...(groups.get(hash) ?? []), node].sort());
  return [...groups]
    .sort(([, left], [, right]) => right.length - left.length)
    .map(([hash, nodes]) => `${nodes.join(', ')}: ${hash}`)
    .join('; ');
}
