/**
 * Encodes a snapshot chunk as a big-endian CRC-32C followed by a SnapshotChunk (`peer.proto`). TLS and TCP protect only
 * the connection. This checksum also covers the buffers at both ends.
 */
import { crc32c } from '../../base/digest.js';
import type { StoredChunk } from '../../replica/ports.js';
import type { SnapshotChunk } from '../../replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { bytes as bytesOf, checkFormat, has, integer, name, part, parts, wellFormed } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, FORMAT, messageType } from '../codec/schema.js';
import { metaFields, readMeta } from '../record/configuration.js';
import { decodeStateRecord } from '../record/state.js';
import { readSummary, summaryFields } from '../record/summary.js';

const CHUNK = messageType('SnapshotChunk');
const CRC_BYTES = 4;

/** Encodes a chunk and prepends its checksum. */
export function encodeChunk(chunk: StoredChunk & Pick<SnapshotChunk, 'term' | 'request' | 'sequence'>): Uint8Array {
  const body = encodeFields(CHUNK, {
    format: FORMAT,
    term: uint64(chunk.term, 'term'),
    request: uint64(chunk.request, 'request'),
    sequence: uint64(chunk.sequence, 'sequence'),
    meta: metaFields(chunk.meta),
    summary: summaryFields(chunk.summary),
    records: chunk.records,
    total:
      chunk.total === undefined
        ? undefined
        : { count: uint64(chunk.total.count, 'count'), digest: wellFormed(chunk.total.digest, 'digest') },
  });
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
  const fields = decodeFields(CHUNK, body, what);
  checkFormat(fields, what);
  const encoded = parts(fields, 'records', what).map((record) => ({
    key: bytesOf(record, 'key', what),
    value: bytesOf(record, 'value', what),
  }));
  return {
    term: integer(fields, 'term', what),
    request: integer(fields, 'request', what),
    sequence: integer(fields, 'sequence', what),
    meta: readMeta(part(fields, 'meta', what), what),
    summary: readSummary(part(fields, 'summary', what)),
    records: encoded.map(({ key, value }) => decodeStateRecord(key, value)),
    encoded,
    total: has(fields, 'total') ? readTotal(part(fields, 'total', what), what) : undefined,
  };
}

function readTotal(fields: Fields, what: string): NonNullable<SnapshotChunk['total']> {
  return { count: integer(fields, 'count', what), digest: name(fields, 'digest', what) };
}
