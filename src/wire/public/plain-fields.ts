/** Writes the fields that pipeline requests and responses have in common. Default values are omitted, as in proto3. */
import type { LeaseRef, Metadata } from '../../base/api.js';
import { violation } from '../../base/assert.js';
import { MAX_UINT32 } from '../codec/tags.js';
import type { FieldWriter } from '../codec/writer.js';

/** A batch is full at this size. One more operation still leaves it far below the message size limit. */
export const BATCH_BYTES = 256 * 1024;

/** Writes a `uint32` field. */
export function uint32(to: FieldWriter, field: number, value: number): void {
  integer(to, field, value, MAX_UINT32);
}

/** Writes an `int64` field. Internal integers are never negative or above 2^53 − 1. */
export function int64(to: FieldWriter, field: number, value: number): void {
  integer(to, field, value, Number.MAX_SAFE_INTEGER);
}

/** Writes a string, which must be well formed. */
export function text(to: FieldWriter, field: number, value: string): void {
  if (value !== '') to.text(field, value);
}

/** Writes a LeaseRef. */
export function leaseRef(to: FieldWriter, field: number, { domain, token }: LeaseRef): void {
  const begun = to.begin(field);
  text(to, 1, domain);
  int64(to, 2, token);
  to.end(begun);
}

/** Writes a protobuf map: one nested message for each pair. */
export function metadata(to: FieldWriter, field: number, pairs: Metadata): void {
  for (const [key, value] of pairs) {
    const begun = to.begin(field);
    text(to, 1, key);
    text(to, 2, value);
    to.end(begun);
  }
}

function integer(to: FieldWriter, field: number, value: number, max: number): void {
  if (!Number.isInteger(value) || value < 0 || value > max) {
    throw violation`field ${field} is ${value}; it must be an integer from 0 to ${max}`;
  }
  if (value !== 0) to.integer(field, value);
}
