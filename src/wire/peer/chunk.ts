/**
 * Encodes a snapshot chunk as a big-endian CRC-32C followed by a SnapshotChunk (`peer.proto`). TLS and TCP protect only
 * the connection. This checksum also covers the buffers at both ends.
 */
import { crc32c } from '../../base/digest.js';
import type { StoredChunk } from '../../core/replica/ports.js';
import type { SnapshotChunk } from '../../core/replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, encode } from '../codec/message.js';
import * as proto from '../generated/internal.js';
import { readSummary, storedSummary } from '../record/cluster.js';
import { decodeStateRecord } from '../record/state.js';

const CRC_BYTES = 4;

/** Encodes a chunk and prepends its checksum. */
export function encodeChunk(chunk: StoredChunk & Pick<SnapshotChunk, 'term' | 'request' | 'sequence'>): Uint8Array {
  // The receiver uses the summary of the first chunk, and the access rules can be much larger than a chunk.
  const summary = chunk.sequence === 0 ? chunk.summary : { ...chunk.summary, access: undefined };
  const body = encode(proto.SnapshotChunk, { ...chunk, summary: storedSummary(summary) });
  const out = new Uint8Array(CRC_BYTES + body.length);
  new DataView(out.buffer).setUint32(0, crc32c(body));
  out.set(body, CRC_BYTES);
  return out;
}

/** Throws {@link CorruptBytes} for a wrong checksum or a malformed chunk. */
export function decodeChunk(bytes: Uint8Array): SnapshotChunk {
  const what = 'snapshot chunk';
  if (bytes.length < CRC_BYTES) throw new CorruptBytes(what, 'is too short');
  const body = bytes.subarray(CRC_BYTES);
  const expected = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(0);
  if (crc32c(body) !== expected) throw new CorruptBytes(what, 'does not match its checksum');
  const { summary, records: encoded, ...chunk } = decodeInternal(proto.SnapshotChunk, body, what);
  const records = encoded.map(({ key, value }) => decodeStateRecord(key, value));
  return { ...chunk, summary: readSummary(summary), records, encoded };
}
