/**
 * Converts between wall clock times and revisions. A token floor can put a cluster's tokens ahead of the clock. The
 * cluster keeps that lead, because an Advance to the bare clock would change nothing, and so would not survive a rollback.
 */
import type { Revision } from '../../../base/revision.js';
import type { Genesis } from '../types.js';

type Lead = Pick<Genesis, 'leadUs'>;

/** Returns the revision that stands for a time in Unix milliseconds. 0, which means no time, stays 0. */
export function revisionAtTime({ leadUs = 0 }: Lead, unixMs: number): Revision {
  return (unixMs === 0 ? 0 : unixMs * 1_000 + leadUs) as Revision;
}

/** The inverse of {@link revisionAtTime}. */
export function timeOfRevision({ leadUs = 0 }: Lead, revision: Revision): number {
  return revision === 0 ? 0 : Math.floor((revision - leadUs) / 1_000);
}
