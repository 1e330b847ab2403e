/** Finds the ranges of revisions about which a peer may know more than this node, and fits a peer's block into them. */
import { type Block, partAfter, type Span } from './block.js';

/** A range that no block covers, or the block of a suspected outage. It excludes `after` and includes `through`. */
export interface Wanted extends Pick<Span, 'after' | 'through'> {
  /** The span below a range that no block covers. */
  readonly below?: Span | undefined;
  /** The span above that range. */
  readonly above?: Span;
  readonly isOutage: boolean;
}

/** Returns the wanted ranges between the revision `lowest` and the last of `spans`, newest first. */
export function wantedIn(spans: readonly Span[], lowest: number): Wanted[] {
  const wanted = spans.flatMap((span, at): Wanted[] => {
    const below = spans[at - 1];
    const missing = { after: below?.through ?? lowest, through: span.after, below, above: span, isOutage: false };
    const outage = { after: span.after, through: span.through, isOutage: true };
    return [...(missing.after < missing.through ? [missing] : []), ...(span.outage === undefined ? [] : [outage])];
  });
  return wanted.reverse();
}

/** Whether a peer that has recorded `span` was a witness of the Advance in the range `outage`. */
export function disprovesOutage(span: Span, outage: Wanted): boolean {
  return span.outage === undefined && span.after <= outage.after && span.through >= outage.through;
}

/** Returns the part of a peer's block that lies in a missing range, if any does. */
export function partIn(missing: Wanted, block: Block): Block | undefined {
  const part = partAfter(missing.below, block);
  if (part === undefined || part.span.after >= missing.through) return undefined;
  if (part.span.through <= missing.through) return part;
  const tenures = part.tenures.filter(({ endedRevision }) => endedRevision <= missing.through);
  // A time of the revisions that were left out would look like a step of the clock before this node's next block. But the
  // times must still bound any pruned tenures.
  const { fromUnixMs, pruned } = part.span;
  const nextUnixMs = missing.above?.fromUnixMs ?? 0;
  const prunedUntil = nextUnixMs === 0 ? part.span.toUnixMs : Math.min(part.span.toUnixMs, nextUnixMs);
  const ends = tenures.map(({ endedAtUnixMs }) => endedAtUnixMs);
  const toUnixMs = ends.reduce(
    (latest, end) => Math.max(latest, end),
    Math.max(fromUnixMs, pruned.length > 0 ? prunedUntil : 0),
  );
  return { span: { ...part.span, through: missing.through, toUnixMs }, tenures };
}
