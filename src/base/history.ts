/** The `GetHistory` call as plain data. The comments in `proto/fencepost/v1/cluster.proto` are the reference. */
import { leasedDomainProblem } from './domain.js';

/** One lease from its grant to its end. The fields of the end are 0 or '' while it is live. */
export interface TenureView {
  readonly domain: string;
  readonly token: number;
  /** For a share, the token that guards saw. Otherwise 0. */
  readonly sharedToken: number;
  readonly holder: string;
  readonly principal: string;
  readonly grantedAtUnixMs: number;
  readonly endedAtUnixMs: number;
  readonly endedRevision: number;
  readonly reason: string;
  readonly by: string;
  readonly note: string;
}

/** Tenures that ended in this period may be missing. A time of 0 leaves that side open. */
export interface HistoryGap {
  readonly fromUnixMs: number;
  readonly toUnixMs: number;
  readonly reason: string;
}

/** Reads a page of history. A filter that is 0 or '' matches everything. */
export interface GetHistoryCall {
  readonly type: 'getHistory';
  readonly domain: string;
  readonly prefix: string;
  readonly sinceUnixMs: number;
  readonly untilUnixMs: number;
  readonly token: number;
  readonly pageSize: number;
  readonly pageToken: string;
}

/** The response to a GetHistory: live leases by name, and then ended ones, latest end first. */
export interface GetHistoryAnswer {
  readonly type: 'getHistory';
  readonly tenures: readonly TenureView[];
  readonly gaps: readonly HistoryGap[];
  readonly nextPageToken: string;
}

/** A position in the order of a history. It means the same on every node. */
export interface HistoryCursor {
  /** The highest end revision that is not fully read, or {@link LIVE}. */
  readonly revision: number;
  /** The last domain that was read at that revision, or ''. */
  readonly after: string;
}

/** The position of the live leases, which come before all ended ones. */
export const LIVE = Number.MAX_SAFE_INTEGER;

/** Encodes a position. */
export function pageTokenOf({ revision, after }: HistoryCursor): string {
  return `${revision}:${after}`;
}

/** Decodes a position. Returns undefined if `pageToken` is invalid. */
export function cursorOf(pageToken: string): HistoryCursor | undefined {
  if (pageToken === '') return { revision: LIVE, after: '' };
  const [, digits, after = ''] = /^(\d{1,16}):(.*)$/.exec(pageToken) ?? [];
  const revision = Number(digits);
  const valid = Number.isSafeInteger(revision) && (after === '' || leasedDomainProblem(after) === undefined);
  return valid ? { revision, after } : undefined;
}

/** Whether a tenure that ended for `reason` was a grant that no client received, so that no work ran under it. */
export function wasNeverReceived(reason: string): boolean {
  return reason === 'withdrawn' || reason === 'left_queue';
}
