/** The snapshots that this node saves, sends and receives, and the log that it keeps for them. */
import type { Steps } from '../../../base/steps.js';
import type { State } from '../../lease/state.js';
import type { StateRecord, StateSummary } from '../../lease/types.js';
import type { Entry, Member, SnapshotMeta } from '../../raft/types.js';
import type { HoldsState } from '../holds/state.js';

/** The bytes counted for an entry in addition to its payload. */
const ENTRY_OVERHEAD = 32;

/** The parts of a member's state that follow from a snapshot. */
export interface BuiltSnapshot {
  readonly lease: State;
  readonly holds: HoldsState;
}

/** A snapshot that is being received. */
export interface IncomingSnapshot {
  readonly from: Member;
  readonly term: number;
  readonly request: number;
  readonly meta: SnapshotMeta;
  readonly summary: StateSummary;
  readonly records: StateRecord[];
  /** The sequence number of the next expected chunk. */
  next: number;
  /** The sequence number of the final chunk, once it has arrived. */
  last: number | undefined;
  /** Builds the state in steps, once the last chunk is staged. */
  loading: Steps<BuiltSnapshot> | undefined;
  /** The result of `loading`. */
  state: BuiltSnapshot | undefined;
}

/** A snapshot that is being sent, or was just sent. */
interface OutgoingSnapshot {
  readonly to: Member;
  /** The snapshot is at this index or a later one. */
  readonly index: number;
  /** The time at which the transfer started. */
  readonly since: number;
  /** Set once the snapshot has arrived. The log after it is kept until this time, or the member would need another. */
  readonly keepUntil: number | undefined;
}

/** The state of every member. */
export interface SnapshotState {
  /** The index of the newest durable snapshot. */
  durable: number;
  /** The snapshot that is being written. */
  inFlight: { readonly meta: SnapshotMeta; readonly keepFrom: number } | undefined;
  /** The time at which the first entry after the last snapshot was applied. */
  dirtySince: number | undefined;
  /** The first log index to keep, and the size of the entries from there to `applied`, in bytes. */
  keepFrom: number;
  keptBytes: number;
  incoming: IncomingSnapshot | undefined;
  /** The snapshots that are being sent or were just sent, by member key. The log after them is kept. */
  readonly outgoing: Map<string, OutgoingSnapshot>;
}

export function createState(index: number, compactionIndex: number, entries: readonly Entry[]): SnapshotState {
  return {
    durable: index,
    inFlight: undefined,
    dirtySince: undefined,
    keepFrom: compactionIndex + 1,
    keptBytes: entries.reduce((sum, entry) => sum + (entry.index <= index ? keptBytesOf(entry) : 0), 0),
    incoming: undefined,
    outgoing: new Map(),
  };
}

/** The state of one leader term. */
export interface SnapshotLeaderState {
  /** Keys of the members that were sent a snapshot. */
  readonly sentTo: Set<string>;
}

export function createLeaderState(): SnapshotLeaderState {
  return { sentTo: new Set() };
}

/** Returns the bytes that an entry adds to the kept log. */
export function keptBytesOf(entry: Entry): number {
  return entry.payload.length + ENTRY_OVERHEAD;
}
