/** Converts log indexes to revisions. An Advance leaves a gap in the revisions, so the conversion needs the state. */
import { type History, type Revision, revisionAt } from '../../base/revision.js';
import type { StateSummary } from '../../lease/types.js';
import type { Context } from '../state.js';

/** Returns the revision of the snapshot at `index` whose summary is given. */
export function snapshotRevision(history: History, index: number, { skipped = 0 }: StateSummary): Revision {
  return revisionAt(history, index, skipped);
}

/** Returns the revision of `index`. It is exact unless an Advance lies between `index` and the applied index. */
export function revisionOf({ genesis, lease }: Readonly<Context>, index: number): Revision {
  return revisionAt(genesis.history, index, lease.skipped);
}
