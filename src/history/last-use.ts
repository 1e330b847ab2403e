import type { Domain } from '../base/ids.js';
import { ZERO_REVISION } from '../base/revision.js';
import type { LeaseHistory } from './history.js';

/** The wall clock times after which a name has had no grant, and no end of a lease. */
export interface LastUse {
  readonly grantedAtUnixMs: number;
  readonly endedAtUnixMs: number;
}

/** Finds the last use of a name. A gap counts as a use, so the result is undefined if one reaches the present. */
export async function lastUse(history: Pick<LeaseHistory, 'page'>, domain: Domain): Promise<LastUse | undefined> {
  // With a start time, the period before the bootstrap is a gap too.
  const query = { domain, prefix: '', sinceUnixMs: 1, untilUnixMs: 0, token: ZERO_REVISION, pageSize: 1 };
  let grantedAtUnixMs = 0;
  let endedAtUnixMs = 0;
  let pageToken = '';
  do {
    const { tenures, gaps, nextPageToken } = await history.page({ type: 'getHistory', ...query, pageToken });
    const gapEnd = Math.max(0, ...gaps.map(({ toUnixMs }) => toUnixMs || Infinity));
    if (gapEnd === Infinity) return undefined;
    grantedAtUnixMs = Math.max(grantedAtUnixMs, gapEnd, ...tenures.map((tenure) => tenure.grantedAtUnixMs));
    endedAtUnixMs = Math.max(endedAtUnixMs, gapEnd, ...tenures.map((tenure) => tenure.endedAtUnixMs));
    // Tenures come by their end. Slots overlap, so one that ended earlier may have begun later.
    const isLast = tenures.some(
      (tenure) => tenure.domain === domain || (tenure.endedAtUnixMs > 0 && tenure.endedAtUnixMs <= grantedAtUnixMs),
    );
    pageToken = isLast || gapEnd > 0 ? '' : nextPageToken;
  } while (pageToken !== '');
  return { grantedAtUnixMs, endedAtUnixMs };
}
