/**
 * Encodes and decodes the records about a whole cluster: Configuration, Genesis and StateSummary in `record.proto`.
 * Every decoder throws {@link CorruptBytes}.
 */
import { FIRST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type * as stored from '../../base/generated/internal.js';
import type { StateSummary } from '../../core/lease/types.js';
import type { Configuration } from '../../core/raft/types.js';
import type { Genesis } from '../../core/replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, encodeInternal } from '../codec/message.js';
import * as proto from '../generated/internal.js';

/** Encodes the payload of a configuration entry. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return encodeInternal(proto.Configuration, configuration);
}

/** Decodes the payload of a configuration entry. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  return decodeInternal(proto.Configuration, bytes, 'configuration');
}

/** Encodes the bootstrap record. Equal records have equal bytes. */
export function encodeGenesis(genesis: Genesis): Uint8Array {
  return encodeInternal(proto.Genesis, storedGenesis(genesis));
}

/** Decodes the bootstrap record. */
export function decodeGenesis(bytes: Uint8Array): Genesis {
  return readGenesis(decodeInternal(proto.Genesis, bytes, 'genesis'));
}

/** Builds a Genesis message. */
export function storedGenesis({ numbering, ...genesis }: Genesis): stored.Genesis {
  return { ...genesis, ...numbering };
}

/** Converts a Genesis message. The members must be non-empty, unique and sorted by node id. */
export function readGenesis({ base, start, ...genesis }: stored.Genesis): Genesis {
  if (genesis.members.length === 0) throw new CorruptBytes('genesis', 'has no members');
  let before = '';
  for (const { node } of genesis.members) {
    if (node <= before) throw new CorruptBytes('genesis', 'members are not sorted by node id');
    before = node;
  }
  return { ...genesis, numbering: { base, start } };
}

/** Encodes the global state that every snapshot includes. */
export function encodeSummary(summary: StateSummary): Uint8Array {
  return encodeInternal(proto.StateSummary, storedSummary(summary));
}

/** Encodes the summary for a backup. It lacks the access rules, with which a restore would undo later revocations. */
export function encodeBackupSummary(summary: StateSummary): Uint8Array {
  return encodeSummary({ ...summary, access: undefined });
}

/** Decodes a summary. */
export function decodeSummary(bytes: Uint8Array): StateSummary {
  return readSummary(decodeInternal(proto.StateSummary, bytes, 'state summary'));
}

/** Builds a StateSummary message. */
export function storedSummary(summary: StateSummary): stored.StateSummary {
  return { ...summary, format: summary.clusterVersion ?? FIRST_CLUSTER_VERSION, skipped: summary.skipped };
}

/** Converts a StateSummary message. */
export function readSummary({ format, skipped = 0, ...summary }: stored.StateSummary): StateSummary {
  return format === FIRST_CLUSTER_VERSION ? summary : { ...summary, clusterVersion: format, skipped };
}
