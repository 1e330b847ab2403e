/** Converts log indexes to revisions. An Advance leaves a gap in the revisions, so the conversion needs the state. */
import { type Numbering, type Revision, revisionAt } from '../../../base/revision.js';
import type { StateSummary } from '../../lease/types.js';
import { entriesBetween } from '../../raft/raft.js';
import type { Context } from '../state.js';

/** The payload of an Advance is shorter than this, so longer ones need not be decoded. */
const ADVANCE_BYTES = 20;

/** Returns the revision of the snapshot at `index` whose summary is given. */
export function snapshotRevision(numbering: Numbering, index: number, { skipped = 0 }: StateSummary): Revision {
  return revisionAt(numbering, index, skipped);
}

/** Returns the revision of `index`. It is exact unless an Advance lies between `index` and the applied index. */
export function revisionOf({ genesis, lease }: Readonly<Context>, index: number): Revision {
  return revisionAt(genesis.numbering, index, lease.skipped);
}

/** Like {@link revisionOf}, but exact after the applied index too. It reads every entry from there up to `index`. */
export function loggedRevisionOf(context: Readonly<Context>, index: number): Revision {
  if (index <= context.applied) return revisionOf(context, index);
  let revision: number = context.lease.revision;
  for (const { kind, payload } of entriesBetween(context.raft, context.applied, index)) {
    const command = kind === 'command' && payload.length < ADVANCE_BYTES ? context.codec.decode(payload) : undefined;
    revision = Math.max(revision + 1, command?.type === 'advance' ? command.to : 0);
  }
  return revision as Revision;
}
