import { wasNeverReceived } from '../../base/history.js';
import type { Domain } from '../../base/ids.js';
import { ZERO_REVISION } from '../../base/revision.js';
import type { LeaseHistory } from './history.js';

/** What is known about the last time at which something happened. Without a gap in the history, both times are equal. */
export interface LastTime {
  /** The last time on record, or 0 if there is none. */
  readonly recordedUnixMs: number;
  /** It has not happened after this time. Infinity if a gap reaches the present. */
  readonly notAfterUnixMs: number;
}

/** The last grant of a name, and the last end of one of its leases. */
export interface LastUse {
  readonly grant: LastTime;
  readonly end: LastTime;
}

/**
 * A step of the clock removes no tenure. An outage hides one only after a rollback, and a false alert in that case is
 * better than an alert that every restart of the cluster ends.
 */
const IGNORED_GAPS = ['clock_step', 'outage'];

/** Whether a lease that ended for `reason` had reached its client. A live lease has no reason, and may yet be withdrawn. */
export function wasUsed(reason: string): boolean {
  return reason !== '' && !wasNeverReceived(reason);
}

/** Finds the last use of a name. The search continues past gaps, because a gap is no evidence of a use. */
export async function lastUse(history: Pick<LeaseHistory, 'page'>, domain: Domain): Promise<LastUse> {
  // With a start time, the period before the bootstrap is a gap too.
  const query = { domain, prefix: '', sinceUnixMs: 1, untilUnixMs: 0, token: ZERO_REVISION, pageSize: 1 };
  let grantedAtUnixMs = 0;
  let endedAtUnixMs = 0;
  let gapEndUnixMs = 0;
  let pageToken = '';
  do {
    const { tenures: all, gaps, nextPageToken } = await history.page({ type: 'getHistory', ...query, pageToken });
    const tenures = all.filter(({ reason }) => wasUsed(reason));
    const hidingGaps = gaps.filter(({ reason }) => !IGNORED_GAPS.includes(reason));
    gapEndUnixMs = Math.max(gapEndUnixMs, ...hidingGaps.map(({ toUnixMs }) => toUnixMs || Infinity));
    grantedAtUnixMs = Math.max(grantedAtUnixMs, ...tenures.map((tenure) => tenure.grantedAtUnixMs));
    endedAtUnixMs = Math.max(endedAtUnixMs, ...tenures.map((tenure) => tenure.endedAtUnixMs));
    // Tenures come by their end. Slots overlap, so one that ended earlier may have begun later.
    const isLast = tenures.some((tenure) => tenure.domain === domain || tenure.endedAtUnixMs <= grantedAtUnixMs);
    pageToken = isLast ? '' : nextPageToken;
  } while (pageToken !== '');
  return {
    grant: { recordedUnixMs: grantedAtUnixMs, notAfterUnixMs: Math.max(grantedAtUnixMs, gapEndUnixMs) },
    end: { recordedUnixMs: endedAtUnixMs, notAfterUnixMs: Math.max(endedAtUnixMs, gapEndUnixMs) },
  };
}
