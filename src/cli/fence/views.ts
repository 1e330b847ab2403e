/** Formats fences as text and as JSON. */
import type { StoredFence } from '../../guard/admin/store.js';
import type { Cell } from '../table.js';

/** 2000-01-01 in microseconds since 1970. A lower token is not a timestamp: it comes from a test or another issuer. */
const FIRST_DATE_US = 946_684_800_000_000n;
/** The end of the year 9999. A higher token is not a plausible timestamp. */
const LAST_DATE_US = 253_402_300_799_999_999n;

/**
 * Reads a token as microseconds since 1970. That is about the last election before the grant, because a new leader
 * moves the revision to the clock, and revisions then grow by one per entry. Returns undefined if the token is not a
 * plausible timestamp.
 */
export function dateOf(token: bigint): string | undefined {
  if (token < FIRST_DATE_US || token > LAST_DATE_US) return undefined;
  return new Date(Number(token / 1_000n)).toISOString();
}

/** Formats a fence for `--json`. */
export function fenceJson(fence: StoredFence): Readonly<Record<string, unknown>> {
  return {
    domain: fence.domain,
    token: String(fence.token),
    date: dateOf(fence.token) ?? null,
    issuer: fence.issuer ?? null,
    incarnation: fence.incarnation ?? null,
    raisedAt: fence.raisedAt ?? null,
  };
}

/** Shows a missing value as a dash. */
export function orDash(text: string | undefined): Cell {
  return text ?? { text: '-', tone: 'dim' };
}
