import { assert } from '../../base/assert.js';
import type { ConfiguredMember } from './member.js';
import type { Member, MemberKey } from './types.js';

/** An append that is in flight in the `replicate` state. */
export interface Inflight {
  /** The index of the append's last entry. */
  readonly end: number;
  readonly bytes: number;
}

/** The replication state of a follower. */
export type Flow =
  /**
   * The matching index is unknown. The leader sends one append, then waits for its reply or a heartbeat reply. `request`
   * is 0 until the first of these appends.
   */
  | { readonly type: 'probe'; readonly request: number; readonly waiting: boolean; readonly sentAt: number }
  /** Appends are pipelined, within the count and byte windows. */
  | { readonly type: 'replicate'; readonly inflight: Inflight[]; bytes: number }
  /**
   * The follower needs compacted entries, so the snapshot at `index` is being sent. `sentAt` is the tick at which the
   * follower had staged all of it.
   */
  | {
      readonly type: 'snapshot';
      readonly index: number;
      readonly request: number;
      readonly sentAt: number | undefined;
    };

/** The ticks of a member's last reply before a silence, and of its first one afterwards. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** A leader's record of another member. It is discarded when the leader steps down, so it never spans two terms. */
export interface Peer {
  readonly member: Member;
  readonly key: MemberKey;
  voter: boolean;
  flow: Flow;
  /** The highest index that the member has acknowledged as durable. It never falls. */
  match: number;
  /** The next index to send. */
  next: number;
  /** The request number of the latest append or snapshot. */
  request: number;
  /** Conflict replies to requests below this number are stale: the state has changed, or a later request matched. */
  since: number;
  /** The commit index in the latest append. */
  sentCommit: number;
  /** The tick of the latest append. */
  sentAt: number;
  /** Whether new entries wait for the next tick; see `deferral.ts`. */
  deferred: boolean;
  /** The tick of the latest reply in this term. It starts as the tick at which this record was created. */
  repliedAt: number;
  /** Like `repliedAt`, but only for the replies to heartbeats. */
  heartbeatRepliedAt: number;
  /** The tick since which the replies have come without a gap; see `evidence.ts`. */
  contactSince: number;
  /** The latest gaps between its periods of contact, oldest first. */
  gaps: readonly Gap[];
  /** The last tick at which the member acknowledged a new entry, or replied while it lacked none. */
  progressedAt: number;
  /** The last tick at which the member needed a snapshot, or had made no progress for a maximum election timeout. */
  laggedAt: number;
  /** The latest ReadIndex round that the member has acknowledged. */
  round: number;
  diskLow: boolean;
  /** A reply to any request after `request` must report a log that reaches `match`, or the member was rolled back. */
  acknowledged: { match: number; request: number };
  shrunk: boolean;
}

/** Creates the record of a member whose log is unknown. Probing starts at `next`. */
export function createPeer(listed: ConfiguredMember, next: number, tick: number): Peer {
  return {
    ...listed,
    flow: { type: 'probe', request: 0, waiting: false, sentAt: tick },
    match: 0,
    next,
    request: 0,
    since: 1,
    sentCommit: 0,
    sentAt: tick,
    deferred: false,
    repliedAt: tick,
    heartbeatRepliedAt: tick,
    contactSince: tick,
    gaps: [],
    progressedAt: tick,
    laggedAt: tick,
    round: 0,
    diskLow: false,
    acknowledged: { match: 0, request: 0 },
    shrunk: false,
  };
}

/** Enters a replication state. The old state's in-flight counts are dropped, so the windows cannot leak. */
function enter(peer: Peer, flow: Flow, next: number): void {
  assert(next > peer.match, () => `next ${next} of ${peer.key} is not above its match ${peer.match}`);
  peer.flow = flow;
  peer.next = next;
  peer.since = peer.request + 1;
}

/** Starts probing from `next`. If `paused`, the first probe waits for a heartbeat reply. */
export function becomeProbe(peer: Peer, next: number, tick: number, paused: boolean): void {
  enter(peer, { type: 'probe', request: 0, waiting: paused, sentAt: tick }, next);
}

/** Starts pipelining from the first unacknowledged entry. */
export function becomeReplicate(peer: Peer): void {
  enter(peer, { type: 'replicate', inflight: [], bytes: 0 }, peer.match + 1);
}

/** Starts waiting for the snapshot at `index`, which gets its own request number. */
export function becomeSnapshot(peer: Peer, index: number): void {
  assert(index > peer.match, () => `a snapshot at ${index} does not help ${peer.key}, whose match is ${peer.match}`);
  peer.request++;
  peer.flow = { type: 'snapshot', index, request: peer.request, sentAt: undefined };
  peer.since = peer.request;
}

/** Returns the bytes that may still be sent in the `replicate` state, or 0 if either window is full. */
export function windowLeft(
  flow: Extract<Flow, { type: 'replicate' }>,
  limits: { readonly maxInflightAppends: number; readonly maxInflightBytes: number },
): number {
  assert(flow.inflight.length <= limits.maxInflightAppends, () => `${flow.inflight.length} appends are in flight`);
  if (flow.inflight.length === limits.maxInflightAppends) return 0;
  return Math.max(0, limits.maxInflightBytes - flow.bytes);
}

/** Records that the member has acknowledged `index`, and releases the in-flight appends up to it. */
export function raiseMatch(peer: Peer, index: number): void {
  peer.match = Math.max(peer.match, index);
  peer.next = Math.max(peer.next, peer.match + 1);
  const { flow } = peer;
  if (flow.type !== 'replicate') return;
  while (flow.inflight[0] !== undefined && flow.inflight[0].end <= peer.match) {
    flow.bytes -= flow.inflight.shift()?.bytes ?? 0;
  }
  assert(flow.inflight.length > 0 || flow.bytes === 0, () => `${flow.bytes} bytes are in flight, but no append is`);
}
