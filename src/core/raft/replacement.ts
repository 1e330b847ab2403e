/** The rules for two directories of one node. Both run if the host of a replaced member boots again. */
import { configurationFor, currentConfiguration, isListed, isVoter } from './configuration.js';
import { isUpToDate, lastPosition } from './log.js';
import { sameMember } from './member.js';
import type { Raft } from './state.js';
import type { Member, Position } from './types.js';

/** The members at a committed index. It stays true forever, so even a lagging node or a deposed leader may report it. */
export interface CommittedMembers {
  readonly index: number;
  readonly members: readonly Member[];
}

/** A process that connects to this node. */
export interface Claimant extends Member {
  readonly last?: Position | undefined;
}

/** Returns the members at this node's commit index. */
export function committedMembers({ configurations, commit }: Raft): CommittedMembers {
  return { index: commit, members: configurationFor(configurations, commit).members.map(({ member }) => member) };
}

/** Whether the configuration at this node's commit index lists `member`. */
export function isCommittedMember(raft: Raft, member: Member): boolean {
  return committedMembers(raft).members.some((each) => sameMember(each, member));
}

/**
 * Returns the member that has replaced this one, if a report from the same incarnation proves that. A node whose id is
 * no longer listed at all was only removed, and may be added again with its directory.
 */
export function replacementOf(raft: Raft, { index, members }: CommittedMembers): Member | undefined {
  const { configurations, commit, key, options } = raft;
  const own = currentConfiguration(configurations);
  // An older report may list this member's predecessor.
  if (index < own.index) return undefined;
  // So may any report, until this member's addition is committed. A voter's always is.
  if (!isVoter(own, key) && !isListed(configurationFor(configurations, commit), key)) return undefined;
  if (members.some((member) => sameMember(member, options.self))) return undefined;
  return members.find(({ node }) => node === options.self.node);
}

/** Whether `caller` should displace `admitted`, a connected process with the same node id. */
export function outranks(raft: Raft, caller: Claimant, admitted: Claimant): boolean {
  // Two copies of one directory must not take turns, because each could vote in the same term.
  if (caller.directory === admitted.directory) return false;
  const own = lastPosition(raft.log);
  const [ofCaller, ofAdmitted] = [caller.last ?? own, admitted.last ?? own];
  // If a log is ahead of this node's, the configuration here may be outdated. A replaced member's log stops growing.
  if (!isUpToDate(own, ofCaller) || !isUpToDate(own, ofAdmitted)) return !isUpToDate(ofAdmitted, ofCaller);
  const { learners, voters, outgoing } = currentConfiguration(raft.configurations).configuration;
  // During a replacement, this order finds the new directory first.
  const listed = [...learners, ...voters, ...outgoing].find(({ node }) => node === caller.node);
  return sameMember(listed, caller);
}
