/** Finds the periods about which recorded history may be wrong or incomplete. No bound comes from this node's clock. */
import type { GetHistoryCall, HistoryGap, TenureView } from '../../base/history.js';
import { type Span, stepsBack } from './block.js';
import { matches } from './tenure.js';

/** The reason of a gap in which no tenure is lost, but a search by time may miss one. */
export const CLOCK_STEP = 'clock_step';

/** The log does not show for how long a lease with impossible times was held. This is the least that is assumed. */
const UNKNOWN_HOLD_MS = 86_400_000;
/** Each election after a rollback reuses an erased revision for its no-op, until one leader commits an Advance. */
const REUSED_REVISIONS = 16;

/** Returns the gap of the revisions that are missing just before `spans[at]`. */
export function missingBefore(spans: readonly Span[], at: number): HistoryGap {
  const fromUnixMs = spans.findLast((span, index) => index < at && span.toUnixMs > 0)?.toUnixMs ?? 0;
  const toUnixMs = spans.find((span, index) => index >= at && span.fromUnixMs > 0)?.fromUnixMs ?? 0;
  return gapBetween(fromUnixMs, toUnixMs, 'not_recorded');
}

/** Returns the gap of a possible rollback before `span`, if a tenure that it erased could match the call. */
export function outageBefore(spans: readonly Span[], span: Span, call: GetHistoryCall): HistoryGap | undefined {
  if (span.outage === undefined) return undefined;
  const { afterRevision, sinceUnixMs } = span.outage;
  const gap = gapBetween(sinceUnixMs || timeUpTo(spans, afterRevision), span.fromUnixMs, 'outage');
  const mayHideToken =
    call.token === 0 || (call.token > afterRevision - REUSED_REVISIONS && call.token <= span.through);
  return mayHideToken && touchesPeriod(gap, call) ? gap : undefined;
}

/** Returns a logged time that is not after `revision`, or 0. */
function timeUpTo(spans: readonly Span[], revision: number): number {
  const span = spans.findLast(({ after, toUnixMs }) => after < revision && toUnixMs > 0);
  if (span === undefined) return 0;
  return span.through <= revision ? span.toUnixMs : span.fromUnixMs;
}

/** Returns the periods that a step back makes unreliable, for the steps between two revisions that matter to the call. */
export function clockSteps(
  spans: readonly Span[],
  lowest: number,
  highest: number,
  call: GetHistoryCall,
): HistoryGap[] {
  if (!asksForTime(call)) return [];
  const timed = spans.filter(({ fromUnixMs }) => fromUnixMs > 0);
  return timed.flatMap((span, at) => {
    const previous = timed[at - 1];
    // Spans overlap while a restarted node has not stored the entries that it applied a second time.
    if (previous === undefined || span.after < previous.through) return [];
    const isInRange = span.through >= lowest && previous.through <= highest;
    if (!isInRange || !stepsBack(previous.toUnixMs, span.fromUnixMs)) return [];
    // If the step corrected a fast clock, the tenures that it had dated were really held before the repeated period.
    const stepMs = previous.toUnixMs - span.fromUnixMs;
    const gap = gapBetween(Math.max(0, span.fromUnixMs - stepMs), previous.toUnixMs, CLOCK_STEP);
    return touchesPeriod(gap, call) ? [gap] : [];
  });
}

/** Returns a gap if the call misses `tenure` only by its times, although it was held at a time before its grant. */
export function impossibleTimes(tenure: TenureView, heldAtUnixMs: number, call: GetHistoryCall): HistoryGap[] {
  const reversalMs = tenure.grantedAtUnixMs - heldAtUnixMs;
  if (reversalMs <= 0 || matches(call, tenure)) return [];
  if (!matches({ ...call, sinceUnixMs: 0, untilUnixMs: 0 }, tenure)) return [];
  const marginMs = Math.max(UNKNOWN_HOLD_MS, reversalMs);
  const gap = gapBetween(Math.max(0, heldAtUnixMs - marginMs), tenure.grantedAtUnixMs + marginMs, CLOCK_STEP);
  return touchesPeriod(gap, call) ? [gap] : [];
}

/** Joins gaps of the clock into at most one, because a single step can affect thousands of leases. */
export function joinedSteps(gaps: readonly HistoryGap[]): HistoryGap[] {
  if (gaps.length === 0) return [];
  const fromUnixMs = gaps.reduce((least, gap) => Math.min(least, gap.fromUnixMs), Infinity);
  const toUnixMs = gaps.reduce((most, gap) => Math.max(most, gap.toUnixMs), 0);
  return [{ fromUnixMs, toUnixMs, reason: CLOCK_STEP }];
}

/** Whether a tenure that ended in the gap can have lasted into the period of the call. */
export function reachesPeriod({ toUnixMs }: HistoryGap, { sinceUnixMs }: GetHistoryCall): boolean {
  return toUnixMs === 0 || toUnixMs >= sinceUnixMs;
}

/** Returns the gap between two logged times, which a step of the clock may have swapped. 0 leaves a side open. */
export function gapBetween(firstUnixMs: number, secondUnixMs: number, reason: string): HistoryGap {
  const isSwapped = secondUnixMs > 0 && secondUnixMs < firstUnixMs;
  const [fromUnixMs, toUnixMs] = isSwapped ? [secondUnixMs, firstUnixMs] : [firstUnixMs, secondUnixMs];
  return { fromUnixMs, toUnixMs, reason };
}

function touchesPeriod(gap: HistoryGap, call: GetHistoryCall): boolean {
  return reachesPeriod(gap, call) && (call.untilUnixMs === 0 || gap.fromUnixMs <= call.untilUnixMs);
}

function asksForTime({ sinceUnixMs, untilUnixMs }: GetHistoryCall): boolean {
  return sinceUnixMs > 0 || untilUnixMs > 0;
}
