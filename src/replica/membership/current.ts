/** Whom the configuration in force lists and where they are; told to the transport and to forming when it changes. */
import { listMembers } from '../../raft/member.js';
import type { Configuration, MemberAddress } from '../../raft/types.js';
import { membershipOf } from '../../raft/view.js';
import type { Context } from '../state.js';
import type { ListedMember } from '../types.js';

/** The configuration that counts now. */
export function configurationInForce({ raft }: Context): Configuration {
  return membershipOf(raft).configuration;
}

/**
 * Everybody whom the configuration in force lists, sorted. Its addresses win over those of the configuration file; ''
 * where neither has one.
 */
export function listedMembers(context: Context): readonly ListedMember[] {
  const configuration = configurationInForce(context);
  const addresses = [...configuration.addresses, ...context.options.addresses];
  return listMembers(configuration).map(({ member }) => ({
    node: member.node,
    directory: member.directory,
    peerAddress: addresses.find(({ node }) => node === member.node)?.peerAddress ?? '',
  }));
}

/** Called at the end of every step. */
export function showMembers(context: Context): void {
  const configuration = configurationInForce(context);
  if (context.shownMembers === configuration) return;
  context.shownMembers = configuration;
  const members = listedMembers(context);
  const peers = new Map<string, MemberAddress>();
  for (const { node, peerAddress } of members) {
    // Two directories of one node may be listed while one replaces the other; there is one process behind the name.
    if (node !== context.options.self.node && peerAddress !== '') peers.set(node, { node, peerAddress });
  }
  context.out.push({ type: 'peers', peers: [...peers.values()] }, { type: 'configured', members });
}
