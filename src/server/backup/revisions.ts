/** The revisions of stored snapshots and logs, for backup and recovery. */
import { type Revision, revisionAt } from '../../base/revision.js';
import { apply } from '../../core/lease/apply.js';
import { createState } from '../../core/lease/load.js';
import type { State } from '../../core/lease/state.js';
import type { StoredChunk } from '../../core/replica/ports.js';
import type { Genesis, Loaded } from '../../core/replica/types.js';
import { entryCodec } from '../../wire/record/command.js';

/** Returns the revision of a stored snapshot. */
export function revisionOfSnapshot(
  genesis: Genesis,
  { meta, summary }: Pick<StoredChunk, 'meta' | 'summary'>,
): Revision {
  return revisionAt(genesis.numbering, meta.index, summary.skipped);
}

/** Builds the state of a snapshot and applies all of `entries` that follow it. */
export function replay(loaded: Pick<Loaded, 'genesis' | 'snapshot' | 'summary' | 'records' | 'entries'>): State {
  const { genesis, snapshot, summary, records, entries } = loaded;
  const state = createState(
    summary,
    genesis.numbering,
    revisionOfSnapshot(genesis, { meta: snapshot, summary }),
    records,
  );
  for (const { index, term, kind, payload } of entries) {
    if (index <= snapshot.index) continue;
    const command = kind === 'command' ? entryCodec.decode(payload) : undefined;
    apply(state, { revision: (state.revision + 1) as Revision, term }, command);
  }
  return state;
}
