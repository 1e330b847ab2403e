/**
 * The members of the current configuration and their addresses. The transport and bootstrap are told of each change.
 */
import { listMembers } from '../../raft/member.js';
import type { Configuration, MemberAddress } from '../../raft/types.js';
import { membershipOf } from '../../raft/view.js';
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

/** Emits `peers` and `configured` if the configuration has changed. Called at the end of every step. */
export function reportMembers(context: Context): void {
  const configuration = currentConfiguration(context);
  if (context.reportedMembers === configuration) return;
  context.reportedMembers = configuration;
  const members = listedMembers(context);
  const peers = new Map<string, MemberAddress>();
  for (const { node, peerAddress } of members) {
    // During a replacement, two directories of one node are listed, but the node is still one process.
    if (node !== context.options.self.node && peerAddress !== '') peers.set(node, { node, peerAddress });
  }
  context.out.push({ type: 'peers', peers: [...peers.values()] }, { type: 'configured', members });
}
