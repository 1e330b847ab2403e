/** The largest metadata that a node accepts, in its two extreme shapes. */
import type { Metadata } from '../../src/base/api.js';
import { MAX_METADATA_BYTES } from '../../src/base/limits.js';

export const ONE_PAIR: Metadata = [['k', 'x'.repeat(MAX_METADATA_BYTES - 1)]];

/** Two-byte keys with empty values: four times as large on the wire as the limit counts. */
export const MANY_PAIRS: Metadata = Array.from({ length: MAX_METADATA_BYTES / 2 }, (_, at) => [
  String.fromCharCode(58 + Math.floor(at / 64), 58 + (at % 64)),
  '',
]);
