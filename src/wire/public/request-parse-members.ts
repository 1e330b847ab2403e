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
  faults: string[],
): MemberChange {
  if (add !== undefined) return { type: 'add', node: node('add', add, faults), peerAddress: place('add', add, faults) };
  if (promote !== undefined) return { type: 'promote', node: node('promote', promote, faults) };
  if (remove !== undefined) return { type: 'remove', node: node('remove', remove, faults) };
  if (replace !== undefined) {
    const peerAddress = replace.peerAddress === '' ? undefined : place('replace', replace, faults);
    return { type: 'replace', node: node('replace', replace, faults), peerAddress };
  }
  if (setAddress !== undefined) {
    const peerAddress = place('set_address', setAddress, faults);
    return { type: 'setAddress', node: node('set_address', setAddress, faults), peerAddress };
  }
  faults.push('no change is given: set one of add, promote, remove, replace, set_address');
  return { type: 'remove', node: '' as NodeId };
}

function node(field: string, { nodeId }: { readonly nodeId: string }, faults: string[]): NodeId {
  if (!isNodeId(nodeId)) faults.push(`${field}.node_id must be 1 to 63 characters of [A-Za-z0-9._-]`);
  return nodeId as NodeId;
}

function place(field: string, { peerAddress }: { readonly peerAddress: string }, faults: string[]): string {
  if (utf8Length(peerAddress) > MAX_ADDRESS_BYTES || parseAddress(peerAddress) === undefined) {
    faults.push(`${field}.peer_address must be host:port, of at most ${MAX_ADDRESS_BYTES} bytes`);
  }
  return peerAddress;
}
