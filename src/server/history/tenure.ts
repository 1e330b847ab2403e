/** Builds and filters tenures. */
import type { GetHistoryCall, TenureView } from '../../base/history.js';
import type { Lease } from '../../core/lease/types.js';

type End = Pick<TenureView, 'endedAtUnixMs' | 'endedRevision' | 'reason' | 'by' | 'note'>;

const NO_END: End = { endedAtUnixMs: 0, endedRevision: 0, reason: '', by: '', note: '' };

/** Returns the tenure of a lease, which is live if it has no `end`. */
export function tenureOf(lease: Lease, { endedAtUnixMs, endedRevision, reason, by, note } = NO_END): TenureView {
  const { domain, token, sharedToken = 0, holder, principal, grantedAtUnixMs } = lease;
  return {
    domain,
    token,
    sharedToken,
    holder,
    principal,
    grantedAtUnixMs,
    endedAtUnixMs,
    endedRevision,
    reason,
    by,
    note,
  };
}

/** Estimates the uncompressed size of a tenure. Blocks, pages and the buffer are bounded by it. */
export function weightOf({ domain, holder, principal, by, note }: TenureView): number {
  return 64 + domain.length + holder.length + principal.length + by.length + note.length;
}

/** Sums {@link weightOf}. */
export function totalWeight(tenures: readonly TenureView[]): number {
  let total = 0;
  for (const tenure of tenures) total += weightOf(tenure);
  return total;
}

/** Removes the `#k` of a slot or share from a domain or prefix. */
export function withoutSlot(text: string): string {
  const mark = text.indexOf('#');
  return mark < 0 ? text : text.slice(0, mark);
}

/** Whether `tenure` passes all filters of a call. */
export function matches(
  { domain, prefix, token, sinceUnixMs, untilUnixMs }: GetHistoryCall,
  tenure: TenureView,
): boolean {
  const hasName =
    domain === ''
      ? tenure.domain.startsWith(prefix)
      : tenure.domain === domain || withoutSlot(tenure.domain) === domain;
  const hasToken = token === 0 || tenure.token === token || tenure.sharedToken === token;
  const beganInTime = untilUnixMs === 0 || tenure.grantedAtUnixMs <= untilUnixMs;
  const lastedIntoPeriod = tenure.endedRevision === 0 || tenure.endedAtUnixMs >= sinceUnixMs;
  return hasName && hasToken && beganInTime && lastedIntoPeriod;
}
