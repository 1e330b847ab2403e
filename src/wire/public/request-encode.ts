import type { Call, LeaseRef, MemberChange } from '../../base/api.js';
import { unreachable } from '../../base/assert.js';
import { SEMAPHORE_ACTIONS } from './semaphores.js';
import type { WireChangeMembersRequest, WireLeaseRef, WireRequest } from './types.js';

/** Builds the request message of a call. Clients send it, and nodes forward it to the leader. */
export function requestOf(call: Call): WireRequest {
  switch (call.type) {
    case 'acquire':
      return {
        type: call.type,
        message: {
          domain: call.domain,
          requestId: call.requestId,
          holder: call.holder,
          ttlMs: call.ttlMs,
          waitMs: call.waitMs,
          metadata: Object.fromEntries(call.metadata),
          coolDownMs: call.coolDownMs,
          slots: call.slots,
          seenRevision: BigInt(call.seenRevision),
          minHoldMs: call.minHoldMs ?? 0,
        },
      };
    case 'renew':
      return { type: call.type, message: { leases: call.leases.map(wireRef) } };
    case 'release':
      return { type: call.type, message: { lease: wireRef(call.lease) } };
    case 'withdraw':
      return { type: call.type, message: { domain: call.domain, requestId: call.requestId } };
    case 'verify':
      return { type: call.type, message: { lease: wireRef(call.lease), freshness: wireFreshness(call.freshness) } };
    case 'get':
      return { type: call.type, message: { domain: call.domain, freshness: wireFreshness(call.freshness) } };
    case 'list': {
      const { prefix, pageSize, after: pageToken } = call;
      return { type: call.type, message: { prefix, pageSize, pageToken, freshness: wireFreshness(call.freshness) } };
    }
    case 'forceRelease':
      return {
        type: call.type,
        message: {
          domain: call.domain,
          token: BigInt(call.token),
          note: call.note,
          ...(call.coolDown && { coolDown: true }),
        },
      };
    case 'transferLeadership':
      return { type: call.type, message: { toNodeId: call.to ?? '' } };
    case 'changeLimits': {
      const { prefixQuotas, ...numbers } = call.change;
      const quotas = prefixQuotas === undefined ? null : { quotas: prefixQuotas };
      return { type: call.type, message: { ...numbers, prefixQuotas: quotas } };
    }
    case 'changeSemaphore':
      return {
        type: call.type,
        message: { name: call.name, action: SEMAPHORE_ACTIONS[call.action], slots: call.slots },
      };
    case 'listSemaphores':
      return { type: call.type, message: { prefix: call.prefix, pageToken: call.after } };
    case 'changeMembers':
      return { type: call.type, message: { ...wireChange(call.change), force: call.force } };
    case 'getStatus':
      return { type: call.type, message: { allMembers: call.allMembers ?? false } };
    case 'getStateHash':
      return { type: call.type, message: {} };
  }
  return unreachable(call);
}

/** Builds a LeaseRef message. */
export function wireRef(ref: LeaseRef): WireLeaseRef {
  return { domain: ref.domain, token: BigInt(ref.token) };
}

/** Sets exactly one field of the oneof. */
function wireChange(change: MemberChange): Omit<WireChangeMembersRequest, 'force'> {
  const { node: nodeId } = change;
  switch (change.type) {
    case 'add':
      return { add: { nodeId, peerAddress: change.peerAddress } };
    case 'promote':
      return { promote: { nodeId } };
    case 'remove':
      return { remove: { nodeId } };
    case 'replace':
      return { replace: { nodeId, peerAddress: change.peerAddress ?? '' } };
    case 'setAddress':
      return { setAddress: { nodeId, peerAddress: change.peerAddress } };
  }
}

function wireFreshness(freshness: 'linearizable' | 'local'): string {
  return freshness === 'local' ? 'FRESHNESS_LOCAL' : 'FRESHNESS_LINEARIZABLE';
}
