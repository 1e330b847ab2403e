import type { Configuration, Member, MemberKey } from './types.js';

/** Returns the key of a (node, directory) pair for maps and tallies. Neither part can contain a slash. */
export function keyOf(member: Member): MemberKey {
  return `${member.node}/${member.directory}` as MemberKey;
}

/** Whether both are the same pair. The same node with a different directory is a different member. */
export function sameMember(left: Member | undefined, right: Member | undefined): boolean {
  return left?.node === right?.node && left?.directory === right?.directory;
}

/** A member as a configuration lists it. */
export interface ConfiguredMember {
  readonly member: Member;
  readonly key: MemberKey;
  /** Whether the member is an incoming or an outgoing voter. */
  readonly voter: boolean;
}

/** Lists each member of `configuration` once, sorted by key so that the order is the same on every node. */
export function listMembers(configuration: Configuration): readonly ConfiguredMember[] {
  const found = new Map<MemberKey, ConfiguredMember>();
  for (const member of [...configuration.voters, ...configuration.outgoing]) {
    const key = keyOf(member);
    found.set(key, { member, key, voter: true });
  }
  for (const member of configuration.learners) {
    const key = keyOf(member);
    // An outgoing voter may already be listed as a learner. It remains a voter until the joint configuration ends.
    if (!found.has(key)) found.set(key, { member, key, voter: false });
  }
  return [...found.values()].sort((left, right) => (left.key < right.key ? -1 : 1));
}
