/**
 * The members of the current configuration and their addresses. The transport and bootstrap are told of each change.
 */
import type { MemberView } from '../../../base/api.js';
import { listMembers, sameMember } from '../../raft/member.js';
import type { Configuration, MemberAddress } from '../../raft/types.js';
import { followers, lastIndex, membershipOf } from '../../raft/view.js';
import type { Context } from '../state.js';
import type { ListedMember } from '../types.js';

/** Returns the newest configuration in the log, which is effective even before it is committed. */
export function currentConfiguration({ raft }: Context): Configuration {
  return membershipOf(raft).configuration;
}

/**
 * Returns the members of the current configuration, sorted. A replicated address takes precedence over one from the
 * configuration file. The address is '' if neither has one.
 */
export function listedMembers(context: Context): readonly ListedMember[] {
  const configuration = currentConfiguration(context);
  const addresses = [...configuration.addresses, ...context.options.addresses];
  return listMembers(configuration).map(({ member }) => ({
    node: member.node,
    directory: member.directory,
    peerAddress: addresses.find(({ node }) => node === member.node)?.peerAddress ?? '',
  }));
}

/** Emits `peers` and `configured` if the configuration has changed, and returns whether it has. */
export function reportMembers(context: Context): boolean {
  const configuration = currentConfiguration(context);
  if (context.membership.reportedMembers === configuration) return false;
  context.membership.reportedMembers = configuration;
  const members = listedMembers(context);
  const peers = new Map<string, MemberAddress>();
  for (const { node, peerAddress } of members) {
    // During a replacement, two directories of one node are listed, but the node is still one process.
    if (node !== context.options.self.node && peerAddress !== '') peers.set(node, { node, peerAddress });
  }
  context.out.push({ type: 'peers', peers: [...peers.values()] }, { type: 'configured', members });
  return true;
}

/** Returns the members of the current configuration. Only the leader knows their reachability and lag. */
export function memberViews(context: Context): MemberView[] {
  const { raft, options } = context;
  const { voters, outgoing } = currentConfiguration(context);
  const seen = followers(raft);
  const last = lastIndex(raft);
  return listedMembers(context).map(({ node, directory, peerAddress }) => {
    const member = { node, directory };
    const peer = seen.find((each) => sameMember(each.member, member));
    return {
      ...member,
      peerAddress,
      voter: [...voters, ...outgoing].some((voter) => sameMember(voter, member)),
      reachable: sameMember(member, options.self) || (peer?.active ?? false),
      lag: peer === undefined ? 0 : Math.max(0, last - peer.match),
    };
  });
}

/** Returns the other nodes of the current configuration. A node that is being replaced is listed twice there. */
export function otherNodes(context: Readonly<Context>): ListedMember[] {
  const others = listedMembers(context).filter(({ node }) => node !== context.options.self.node);
  return [...new Map(others.map((member) => [member.node, member])).values()];
}
