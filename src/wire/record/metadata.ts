import { type Metadata, NO_METADATA } from '../../base/api.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { parts, text, wellFormed, writeWellFormed } from '../codec/fields.js';
import type { Fields } from '../codec/schema.js';
import type { FieldWriter } from '../codec/writer.js';

/** Returns the fields of each MetadataPair message. */
export function metadataFields(metadata: Metadata): readonly Fields[] {
  return metadata.map(([key, value]) => ({
    key: wellFormed(key, 'metadata key'),
    value: wellFormed(value, 'metadata value'),
  }));
}

/** Writes the same pairs with a {@link FieldWriter}. */
export function writeMetadata(writer: FieldWriter, field: number, metadata: Metadata): void {
  for (const [key, value] of metadata) {
    const pair = writer.begin(field);
    writeWellFormed(writer, 1, key, 'metadata key');
    writeWellFormed(writer, 2, value, 'metadata value');
    writer.end(pair);
  }
}

/** Reads metadata. Rejects unsorted or repeated keys, because the order is part of the replicated state. */
export function readMetadata(fields: Fields, what: string): Metadata {
  const pairs = parts(fields, 'metadata', what);
  if (pairs.length === 0) return NO_METADATA;
  let before: string | undefined;
  return pairs.map((pair) => {
    const key = text(pair, 'key', what);
    if (before !== undefined && key <= before) throw new CorruptBytes(what, 'metadata is not sorted by key');
    before = key;
    return [key, text(pair, 'value', what)] as const;
  });
}
