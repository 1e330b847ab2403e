/** Encodes and decodes the log entries of an Append. Indexes are not sent; they follow from the entries' order. */
import { violation } from '../../base/assert.js';
import type { Entry, EntryKind } from '../../raft/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { bytes as bytesOf, enumName, enumNumber, integer, type Names, parts } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import type { Fields } from '../codec/schema.js';
import type { FieldWriter } from '../codec/writer.js';
import { decodeConfiguration } from '../record/configuration.js';

/** In the order of their numbers on the wire. */
export const ENTRY_KINDS: Names<EntryKind> = ['noop', 'command', 'configuration'];

/** Writes `entries`, which must be consecutive, as a repeated field. */
export function writeEntries(writer: FieldWriter, field: number, entries: readonly Entry[]): void {
  let next = entries[0]?.index ?? 0;
  for (const { index, term, kind, payload } of entries) {
    if (index !== next) throw violation`expected entry ${next}, found ${index}`;
    next++;
    const entry = writer.begin(field);
    writer.integer(1, uint64(term, 'term'));
    writer.integer(2, enumNumber(ENTRY_KINDS, kind));
    writer.bytes(3, payload);
    writer.end(entry);
  }
}

/** Reads the `entries` field of a message, and numbers the entries from `firstIndex`. */
export function readEntries(fields: Fields, firstIndex: number, what: string): readonly Entry[] {
  const entries = parts(fields, 'entries', what);
  if (!Number.isSafeInteger(firstIndex + entries.length)) {
    throw new CorruptBytes(what, 'has entries with an index above 2^53 - 1');
  }
  return entries.map((entry, at) => {
    const payload = bytesOf(entry, 'payload', what);
    const kind = enumName(ENTRY_KINDS, entry, 'kind', what);
    const base = { index: firstIndex + at, term: integer(entry, 'term', what), kind, payload };
    return kind === 'configuration' ? { ...base, configuration: decodeConfiguration(payload) } : base;
  });
}
