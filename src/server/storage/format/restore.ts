/** The RESTORE file holds the state from which a restored directory bootstraps. It is one sealed record. */
import { createHash } from 'node:crypto';
import type { Incarnation } from '../../../base/ids.js';
import type { Revision } from '../../../base/revision.js';
import type { StateSummary } from '../../../core/lease/types.js';
import type { MemberAddress } from '../../../core/raft/types.js';
import type { EncodedRecord } from '../../../core/replica/types.js';
import { decodeSummary, encodeSummary } from '../../../wire/record/cluster.js';
import { readAddresses, readRecords, writeAddresses, writeRecords } from './backup.js';
import { RecordReader, RecordWriter } from './sealed.js';

const KIND = 0x53;
const FORMAT = 1;
const WHAT = 'the restored state';

/** The state of a backup without its leases and waiters, and what bootstrap must know about its origin. */
export interface RestoredState {
  readonly cluster: string;
  /** The incarnation that the backup was taken from. */
  readonly incarnation: Incarnation;
  /** The highest revision in the state. The new incarnation's base must be higher. */
  readonly revision: Revision;
  readonly summary: StateSummary;
  readonly records: readonly EncodedRecord[];
  /** The latest wall-clock time in the backup, in Unix milliseconds. A clock that is behind it was set back. */
  readonly latestUnixMs: number;
  /** The peer addresses of the members of `incarnation`. */
  readonly formerMembers: readonly MemberAddress[];
  /** The length of the grant freeze in milliseconds. */
  readonly freezeMs: number;
  /** The operator's floor, or 0 for none. */
  readonly floor: Revision;
}

/** Encodes the contents of RESTORE. */
export function encodeRestore(state: RestoredState): Uint8Array {
  const writer = stateFields(state).uint64(state.latestUnixMs).uint64(state.freezeMs).uint64(state.floor);
  writeAddresses(writer, state.formerMembers);
  return writer.seal();
}

/** The inverse of {@link encodeRestore}. Throws `CorruptBytes`. */
export function decodeRestore(bytes: Uint8Array): RestoredState {
  const reader = new RecordReader(bytes, KIND, FORMAT, WHAT);
  const state = {
    cluster: reader.text(),
    incarnation: reader.text() as Incarnation,
    revision: reader.uint64() as Revision,
    summary: decodeSummary(reader.bytes()),
    records: readRecords(reader),
    latestUnixMs: reader.uint64(),
    freezeMs: reader.uint64(),
    floor: reader.uint64() as Revision,
    formerMembers: readAddresses(reader, WHAT),
  };
  reader.end();
  return state;
}

/**
 * Returns the SHA-256 of everything that becomes replicated state, as 64 hex digits. It omits the operator's settings,
 * which may differ between members.
 */
export function stateDigest(state: RestoredState): string {
  return createHash('sha256').update(stateFields(state).seal()).digest('hex');
}

function stateFields({ cluster, incarnation, revision, summary, records }: RestoredState): RecordWriter {
  const writer = new RecordWriter(KIND, FORMAT).text(cluster).text(incarnation).uint64(revision);
  writeRecords(writer.bytes(encodeSummary(summary)), records);
  return writer;
}
