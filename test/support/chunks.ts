/** Converts snapshot chunks between the encoded records that a sender reads and the decoded ones that tests inspect. */
import type { StateRecord } from '../../src/core/lease/types.js';
import type { EncodedRecord, SnapshotChunk } from '../../src/core/replica/types.js';
import { decodeChunk, encodeChunk } from '../../src/wire/peer/chunk.js';
import { decodeStateRecord, encodeStateRecord } from '../../src/wire/record/state.js';

/** Encodes a chunk of decoded records. */
export function chunkBytes(chunk: SnapshotChunk): Uint8Array {
  return encodeChunk({ ...chunk, records: chunk.records.map(encodeStateRecord) });
}

/** The inverse of {@link chunkBytes}. The result does not keep the records' bytes. */
export function chunkOf(bytes: Uint8Array): SnapshotChunk {
  const { term, request, sequence, meta, summary, records, total } = decodeChunk(bytes);
  return { term, request, sequence, meta, summary, records, total };
}

/** Decodes the records that a snapshot reader returned. */
export function decodeRecords(records: readonly EncodedRecord[]): StateRecord[] {
  return records.map(({ key, value }) => decodeStateRecord(key, value));
}
