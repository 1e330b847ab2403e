/**
 * Keeps clients from filling the heap. Every member holds every lease, so the leader admits an acquire only if the
 * state still fits the smallest member's quota. Heaps differ between members, so the decision is made before the log
 * and never in `apply`. Each node also limits the calls that it keeps open.
 */
import type { Call } from '../../../base/api.js';
import { ACQUIRE_FRACTION, MIN_MEMORY_QUOTA_BYTES } from '../../../base/limits.js';
import { metadataFootprint, type RequestFields, requestFootprint } from '../../lease/footprint.js';
import { findRequest } from '../../lease/lookup.js';
import { listedMembers } from '../membership/current.js';
import { bulkOf } from '../step-budget.js';
import { peerView } from '../peers/state.js';
import type { ClientRequest } from '../routing/state.js';
import type { Context } from '../state.js';
import type { MemoryQuota } from './state.js';

/** The heap of one open call, in the replica and in the gRPC server. */
const CALL_BYTES = 2_048;
/** The heap of one lease in a Renew call, without its name. */
const RENEWAL_BYTES = 128;
/** The elements of all large calls of one kind. A new leader gets every open call at once, and must decode them. */
const MAX_BULK_ELEMENTS = 100_000;
/**
 * Repeated acquires keep waiters in their queues. They and large renewals get more room than new acquires, but not all.
 */
const REPEATED_ACQUIRE_FRACTION = 0.875;

/** The quota that limits the cluster. A member that is down keeps its last known quota, since it has to catch up. */
function smallestQuota(context: Context): MemoryQuota {
  let smallest = { node: context.options.self.node, bytes: context.options.memoryQuotaBytes };
  for (const { node } of listedMembers(context)) {
    const bytes = peerView(context.peers, node)?.memoryQuotaBytes ?? Infinity;
    if (bytes < smallest.bytes) smallest = { node, bytes };
  }
  return smallest;
}

/**
 * Returns the reason to reject a new acquire, or undefined if it fits. Proposed acquires count before they are applied.
 */
export function overMemoryQuota(context: Context, proposedBytes: number, acquire: RequestFields): string | undefined {
  const { node, bytes } = context.memory.quota;
  const used = context.lease.footprint + proposedBytes;
  const needed = requestFootprint(acquire);
  if (used + needed <= bytes) return undefined;
  return (
    `leases and waiters take ${used} bytes, this request needs ${needed}, and the memory quota of node ${node} is ` +
    `${bytes}: release leases, send less metadata, or give that node a larger heap`
  );
}

/** The heap that a call takes while it is open, in bytes. */
export function callFootprint(call: Call): number {
  return CALL_BYTES + contentFootprint(call);
}

/** The heap that the metadata or the leases of a call take, in bytes. */
export function contentFootprint(call: Call): number {
  if (call.type === 'acquire') return metadataFootprint(call.metadata);
  let bytes = 0;
  if (call.type === 'renew') for (const { domain } of call.leases) bytes += RENEWAL_BYTES + domain.length;
  return bytes;
}

/** Returns the reason why this node cannot accept `call`, or undefined if it has room. */
export function overCallLimit(context: Context, call: Call, bytes: number): string | undefined {
  const { node } = context.options.self;
  const bulk = bulkOf(call);
  if (bulk !== undefined && context.memory.bulkElements[bulk.type] + bulk.elements > MAX_BULK_ELEMENTS) {
    const what = bulk.type === 'renew' ? 'leases' : 'metadata pairs';
    return `the large open calls at node ${node} have ${context.memory.bulkElements[bulk.type]} ${what}; the limit is ${MAX_BULK_ELEMENTS}`;
  }
  // Every kind of call gets at least this share. Finding the exact one takes a lookup of the request id.
  if (context.memory.callFootprint + bytes <= Math.floor(context.memory.callLimitBytes * ACQUIRE_FRACTION))
    return undefined;
  const limit = Math.floor(context.memory.callLimitBytes * fractionOf(context, call));
  if (context.memory.callFootprint + bytes <= limit) return undefined;
  return `the open calls at node ${node} take ${context.memory.callFootprint} bytes of memory, and the limit for this kind of call is ${limit}`;
}

/** Counts a call that opens (1) or ends (-1). */
export function countCall(context: Context, { call, footprint }: ClientRequest, change: 1 | -1): void {
  context.memory.callFootprint += change * footprint;
  const bulk = bulkOf(call);
  if (bulk !== undefined) context.memory.bulkElements[bulk.type] += change * bulk.elements;
}

function fractionOf(context: Context, call: Call): number {
  if (call.type === 'renew' || call.type === 'release')
    return bulkOf(call) === undefined ? 1 : REPEATED_ACQUIRE_FRACTION;
  const repeated = call.type === 'acquire' && findRequest(context.lease, call.requestId) !== undefined;
  return repeated ? REPEATED_ACQUIRE_FRACTION : ACQUIRE_FRACTION;
}

/** Derives the limits from the members' quotas. Called when the members change and after each handshake. */
export function updateMemoryLimits(context: Context): void {
  const quota = smallestQuota(context);
  context.memory.quota = quota;
  // The leader also holds the calls that all other members forward.
  const members = Math.max(1, listedMembers(context).length);
  context.memory.callLimitBytes = Math.max(MIN_MEMORY_QUOTA_BYTES, quota.bytes / members);
}
