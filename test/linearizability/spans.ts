/** Locates each response in its domain's sequence of states. */
import type { Revision } from '../../src/base/revision.js';
import { describe } from './describe.js';
import type { DomainFacts, Request } from './tenures.js';
import type { Told } from './told.js';

/**
 * The range of positions at which a domain can have given a response. Tokens fix the order of the tenures, so a domain
 * passes through the positions 0, 1, 2 …. At position 2i it is free before tenure i. At 2i + 1, tenure i is live.
 */
export interface Span {
  readonly told: Told;
  /** The lowest and highest position that fit the response, inclusive. */
  readonly low: number;
  readonly high: number;
  /** True if the response needs a free domain, so that only even positions fit. */
  readonly free: boolean;
  /** The request that the response concerns, if it is undecided whether that request was granted a tenure. */
  readonly open: Request | undefined;
}

/** Returns the spans of all responses, in the order of `facts.observed`. A response without a span is a violation. */
export function spansOf(facts: DomainFacts): { readonly spans: readonly Span[]; readonly faults: readonly string[] } {
  const tokens = facts.tenures.map(({ token }) => token);
  const places = new Map(tokens.map((token, index) => [token, index]));
  const open = new Set(facts.tenures.flatMap(({ token, requests }) => requests.filter((each) => each.token !== token)));
  const faults: string[] = [];
  const spans = facts.told.flatMap((told) => {
    if (told.fault !== undefined) return [];
    const span = spanOf(told, tokens, places, facts, open);
    if (span.low <= span.high && !(span.free && span.low === span.high && span.low % 2 === 1)) return [span];
    faults.push(`ORDER: no state at revision ${revisionOf(told)} explains ${describe(told.operation)}`);
    return [];
  });
  return { spans, faults };
}

/** Returns the revision in the response header. */
export function revisionOf({ operation }: Told): Revision {
  if (operation.outcome.type !== 'answer') throw new Error('an operation without a response has no revision');
  return operation.outcome.revision;
}

function spanOf(
  told: Told,
  tokens: readonly Revision[],
  places: ReadonlyMap<Revision, number>,
  facts: DomainFacts,
  open: ReadonlySet<Request>,
): Span {
  // The revision identifies the state that gave the response, and so the grants that had been made.
  const granted = countUpTo(tokens, revisionOf(told));
  let low = Math.max(0, 2 * granted - 1);
  let high = 2 * granted;
  const { current, over, end, notGranted, withdrawn, recovering } = told;
  if (current !== undefined && current > 0) {
    const live = 2 * (places.get(current) ?? 0) + 1;
    low = Math.max(low, live);
    high = Math.min(high, live);
  }
  const place = over === undefined ? undefined : places.get(over);
  if (place !== undefined) {
    if (end?.reason === 'never_granted') high = Math.min(high, 2 * place);
    else if (end?.reason === 'earlier_history') high = -1;
    else low = Math.max(low, 2 * place + 2);
  }
  if (recovering === true) high = Math.min(high, 0);
  const id = notGranted ?? withdrawn;
  const request = id === undefined ? undefined : facts.requests.get(id);
  const tenure = request?.token === undefined ? undefined : places.get(request.token);
  if (tenure !== undefined) {
    if (notGranted !== undefined) high = Math.min(high, 2 * tenure);
    else low = Math.max(low, 2 * tenure + 2);
  }
  return {
    told,
    low,
    high,
    free: current === 0 || recovering === true,
    open: request !== undefined && open.has(request) ? request : undefined,
  };
}

/** Counts the ascending `tokens` that are at most `revision`. */
function countUpTo(tokens: readonly Revision[], revision: Revision): number {
  let low = 0;
  let high = tokens.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((tokens[middle] ?? Infinity) <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
