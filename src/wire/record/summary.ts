/** Encodes and decodes the global state that every snapshot includes (StateSummary in `record.proto`). */
import { FIRST_CLUSTER_VERSION, LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type { StateSummary } from '../../lease/types.js';
import { checkFormat, flag, integer, part, revision } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, messageType } from '../codec/schema.js';
import { limitsFields, readLimits } from './limits.js';

const SUMMARY = messageType('StateSummary');

/** Encodes a summary. */
export function encodeSummary(summary: StateSummary): Uint8Array {
  return encodeFields(SUMMARY, summaryFields(summary));
}

/** Throws {@link CorruptBytes}. */
export function decodeSummary(bytes: Uint8Array): StateSummary {
  return readSummary(decodeFields(SUMMARY, bytes, 'state summary'));
}

/** Returns the fields of a StateSummary message. */
export function summaryFields(summary: StateSummary): Fields {
  return {
    format: summary.clusterVersion ?? FIRST_CLUSTER_VERSION,
    forgotten: uint64(summary.forgotten, 'forgotten'),
    holding: summary.holding,
    limits: limitsFields(summary.limits),
    ...(summary.skipped !== undefined && { skipped: uint64(summary.skipped, 'skipped') }),
  };
}

/** Validates the fields of a StateSummary message. */
export function readSummary(fields: Fields): StateSummary {
  const what = 'state summary';
  const clusterVersion = checkFormat(fields, what, LATEST_CLUSTER_VERSION);
  return {
    forgotten: revision(fields, 'forgotten', what),
    holding: flag(fields, 'holding', what),
    limits: readLimits(part(fields, 'limits', what), what),
    ...(clusterVersion > FIRST_CLUSTER_VERSION && { clusterVersion, skipped: integer(fields, 'skipped', what) }),
  };
}
