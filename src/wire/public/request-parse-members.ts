/** Validates a ChangeMembersRequest. */
import { parseAddress } from '../../base/address.js';
import type { MemberChange } from '../../base/api.js';
import { isNodeId, type NodeId } from '../../base/ids.js';
import { MAX_ADDRESS_BYTES } from '../../base/limits.js';
import { utf8Length } from '../../base/utf8.js';
import type { WireChangeMembersRequest } from './types.js';

/** Appends validation errors to `problems`. The result is valid only if none were added. */
export function parseMemberChange(
  { add, promote, remove, replace, setAddress }: Omit<WireChangeMembersRequest, 'force'>,
  problems: string[],
): MemberChange {
  if (add !== undefined)
    return { type: 'add', node: node('add', add, problems), peerAddress: address('add', add, problems) };
  if (promote !== undefined) return { type: 'promote', node: node('promote', promote, problems) };
  if (remove !== undefined) return { type: 'remove', node: node('remove', remove, problems) };
  if (replace !== undefined) {
    const peerAddress = replace.peerAddress === '' ? undefined : address('replace', replace, problems);
    return { type: 'replace', node: node('replace', replace, problems), peerAddress };
  }
  if (setAddress !== undefined) {
    const peerAddress = address('set_address', setAddress, problems);
    return { type: 'setAddress', node: node('set_address', setAddress, problems), peerAddress };
  }
  problems.push('no change is given: set one of add, promote, remove, replace, set_address');
  return { type: 'remove', node: '' as NodeId };
}

function node(field: string, { nodeId }: { readonly nodeId: string }, problems: string[]): NodeId {
  if (!isNodeId(nodeId)) problems.push(`${field}.node_id must be 1 to 63 characters of [A-Za-z0-9._-]`);
  return nodeId as NodeId;
}

function address(field: string, { peerAddress }: { readonly peerAddress: string }, problems: string[]): string {
  if (utf8Length(peerAddress) > MAX_ADDRESS_BYTES || parseAddress(peerAddress) === undefined) {
    problems.push(`${field}.peer_address must be host:port, of at most ${MAX_ADDRESS_BYTES} bytes`);
  }
  return peerAddress;
}
