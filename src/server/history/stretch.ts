/** Reads a node's own history in stretches. A stretch is complete, pruned, missing or an outage as a whole. */
import type { GetHistoryCall, HistoryCursor, HistoryGap, TenureView } from '../../base/history.js';
import type { Block, Span } from './block.js';
import { patternTest } from './families.js';
import { clockSteps, impossibleTimes, joinedSteps, missingBefore, outageBefore } from './gaps.js';
import { filterTest } from './name-filter.js';
import type { HistoryStore } from './store.js';
import { matches, weightOf } from './tenure.js';

const MAX_READS = 16;
/** A stretch or page ends at this weight, which keeps its message far below gRPC's limit. */
export const PAGE_WEIGHT = 256 * 1_024;

/** The matching tenures from a cursor up to `next`. */
export interface Stretch {
  readonly tenures: readonly TenureView[];
  readonly gap: HistoryGap | undefined;
  /** The periods in which a search by time may miss a tenure. Another member would not know more about them. */
  readonly clockGaps: readonly HistoryGap[];
  readonly next: HistoryCursor;
}

/** Reads from `from` towards the revision `stopRevision`, which it excludes. */
export async function readStretch(
  store: Pick<HistoryStore, 'blocks' | 'through' | 'read'>,
  unstored: readonly Block[],
  call: GetHistoryCall,
  from: HistoryCursor,
  stopRevision: number,
): Promise<Stretch> {
  const blocks = [...store.blocks, ...unstored.filter(({ span }) => span.through > store.through)];
  const spans = blocks.map(({ span }) => span);
  const mayHave = filterTest(call.domain, call.prefix);
  const concerns = patternTest(call.domain, call.prefix);
  const tenures: TenureView[] = [];
  const reversals: HistoryGap[] = [];
  let gap: HistoryGap | undefined;
  let next = from;
  let reads = 0;
  let weight = 0;
  const downTo = (revision: number): HistoryCursor => ({ revision: Math.max(revision, stopRevision), after: '' });
  const endAt = (end: HistoryCursor): Stretch => {
    const steps = clockSteps(spans, end.revision, from.revision, call);
    return { tenures, gap, clockGaps: joinedSteps([...steps, ...reversals]), next: end };
  };

  let at = blocks.findLastIndex(({ span }) => span.after < from.revision);
  while (next.revision > stopRevision && reads < MAX_READS) {
    const hasAdvanced = next !== from;
    const block = blocks[at];
    if (block === undefined || block.span.through < next.revision) {
      const below = downTo(block?.span.through ?? 0);
      const mayHideToken = next.revision > call.token;
      // The times of the neighbours are no reason to skip these revisions: a peer may show that a clock was wrong.
      if (mayHideToken) {
        if (hasAdvanced) break;
        gap = missingBefore(spans, at + 1);
        return endAt(below);
      }
      next = below;
      continue;
    }
    const { span } = block;
    const outage = span.after < next.revision ? outageBefore(spans, span, call) : undefined;
    if (outage !== undefined) {
      if (hasAdvanced) break;
      gap = outage;
      return endAt(downTo(span.after));
    }
    if (overlaps(span, call)) {
      const pruned = span.pruned.some(concerns);
      const prunedSoFar = gap !== undefined;
      if (hasAdvanced && pruned !== prunedSoFar) break;
      let found = 'tenures' in block ? block.tenures : [];
      if ('filter' in block && mayHave(block.filter)) {
        reads++;
        const stored = await store.read(block);
        if (stored === undefined) {
          blocks.splice(at, 1);
          spans.splice(at, 1);
          at--;
          continue;
        }
        found = stored.tenures;
      }
      if (pruned) gap = { fromUnixMs: span.fromUnixMs, toUnixMs: gap?.toUnixMs ?? span.toUnixMs, reason: 'pruned' };
      for (const tenure of found.toReversed()) {
        if (!follows(tenure, next) || tenure.endedRevision <= stopRevision) continue;
        if (span.hasReversedTenure) reversals.push(...impossibleTimes(tenure, tenure.endedAtUnixMs, call));
        if (!matches(call, tenure)) continue;
        weight += weightOf(tenure);
        tenures.push(tenure);
        if (tenures.length === call.pageSize || weight >= PAGE_WEIGHT)
          return endAt({ revision: tenure.endedRevision, after: tenure.domain });
      }
    }
    if (span.after < next.revision) next = downTo(span.after);
    at--;
  }
  return endAt(next);
}

function overlaps(span: Span, { token, sinceUnixMs, untilUnixMs }: GetHistoryCall): boolean {
  const hasPeriod = span.toUnixMs >= sinceUnixMs && (untilUnixMs === 0 || span.firstGrantUnixMs <= untilUnixMs);
  const hasToken = token === 0 || (span.lowestToken <= token && token < span.through);
  return hasToken && (hasPeriod || span.hasReversedTenure === true);
}

function follows({ endedRevision, domain }: TenureView, { revision, after }: HistoryCursor): boolean {
  return endedRevision < revision || (endedRevision === revision && domain > after);
}
