/** The state that a directory holds when it has just accepted a Genesis record. */
import { type Revision, revisionAt, ZERO_REVISION } from '../../base/revision.js';
import type { StateSummary } from '../../core/lease/types.js';
import type { Position } from '../../core/raft/types.js';
import type { EncodedRecord, Genesis } from '../../core/replica/types.js';
import { decodeStateRecord, encodeStateRecord, hasType } from '../../wire/record/state.js';
import type { RestoredState } from './format/restore.js';

/** A snapshot with an empty log after it. */
export interface FirstState {
  readonly position: Position;
  readonly summary: StateSummary;
  readonly records: readonly EncodedRecord[];
}

/** Returns the state at the incarnation's start, which is empty. */
export function emptyState(genesis: Genesis): FirstState {
  return {
    position: { index: genesis.numbering.start, term: genesis.startTerm },
    summary: { forgotten: ZERO_REVISION, grantsFrozen: genesis.freezeMs > 0, limits: genesis.limits },
    records: [],
  };
}

/**
 * Returns the state of an initial member of a restored cluster. The restore counts as the incarnation's first entry,
 * which is already compacted and exists in no log. A member that is added later starts empty, before that entry, so the
 * leader must send it a snapshot. If both states had the same index, that member would apply the log to the empty state.
 */
export function restoredState(genesis: Genesis, restored: Pick<RestoredState, 'summary' | 'records'>): FirstState {
  const position = { index: genesis.numbering.start + 1, term: genesis.startTerm + 1 };
  const revision = revisionAt(genesis.numbering, position.index);
  return {
    position,
    summary: restoredSummary(restored.summary, genesis),
    records: restored.records.map((record) => restartCoolDown(record, revision)),
  };
}

/** Keeps every field of the backup's summary, except those that belong to an incarnation. */
function restoredSummary(saved: StateSummary, genesis: Genesis): StateSummary {
  return { ...saved, grantsFrozen: genesis.freezeMs > 0, ...(saved.skipped !== undefined && { skipped: 0 }) };
}

/** A cool-down must have begun in the current incarnation, so it gets the revision of the restore. */
function restartCoolDown(encoded: EncodedRecord, since: Revision): EncodedRecord {
  const record = hasType(encoded.key, 'coolDown') ? decodeStateRecord(encoded.key, encoded.value) : undefined;
  return record?.type === 'coolDown'
    ? encodeStateRecord({ ...record, coolDown: { ...record.coolDown, since } })
    : encoded;
}
