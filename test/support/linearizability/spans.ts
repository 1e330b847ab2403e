/** Locates each response in its domain's sequence of states. */
import type { Revision } from '../../../src/base/revision.js';
import { describe } from './describe.js';
import type { Observation } from './observation.js';
import type { DomainFacts, Request } from './tenures.js';

/**
 * The range of positions at which a domain can have given a response. Tokens fix the order of the tenures, so a domain
 * passes through the positions 0, 1, 2 …. At position 2i it is free before tenure i. At 2i + 1, tenure i is live.
 */
export interface Span {
  readonly observation: Observation;
  /** The lowest and highest position that fit the response, inclusive. */
  readonly low: number;
  readonly high: number;
  /** True if the response needs a free domain, so that only even positions fit. */
  readonly free: boolean;
  /** The request that the response concerns, if it is undecided whether that request was granted a tenure. */
  readonly undecided: Request | undefined;
}

/** Returns the spans of all responses, in the order of `facts.observed`. A response without a span is a violation. */
export function spansOf(facts: DomainFacts): {
  readonly spans: readonly Span[];
  readonly violations: readonly string[];
} {
  const tokens = facts.tenures.map(({ token }) => token);
  const indexByToken = new Map(tokens.map((token, index) => [token, index]));
  const undecided = new Set(
    facts.tenures.flatMap(({ token, requests }) => requests.filter((each) => each.token !== token)),
  );
  const violations: string[] = [];
  const spans = facts.observed.flatMap((observation) => {
    if (observation.problem !== undefined) return [];
    const span = spanOf(observation, tokens, indexByToken, facts, undecided);
    if (span.low <= span.high && !(span.free && span.low === span.high && span.low % 2 === 1)) return [span];
    violations.push(
      `ORDER: no state at revision ${revisionOf(observation)} explains ${describe(observation.operation)}`,
    );
    return [];
  });
  return { spans, violations };
}

/** Returns the revision in the response header. */
export function revisionOf({ operation }: Observation): Revision {
  if (operation.outcome.type !== 'answer') throw new Error('an operation without a response has no revision');
  return operation.outcome.revision;
}

function spanOf(
  observation: Observation,
  tokens: readonly Revision[],
  indexByToken: ReadonlyMap<Revision, number>,
  facts: DomainFacts,
  undecided: ReadonlySet<Request>,
): Span {
  // The revision identifies the state that gave the response, and so the grants that had been made.
  const granted = countUpTo(tokens, revisionOf(observation));
  let low = Math.max(0, 2 * granted - 1);
  let high = 2 * granted;
  const { current, endedToken, end, notGranted, withdrawn, recovering } = observation;
  if (current !== undefined && current > 0) {
    const live = 2 * (indexByToken.get(current) ?? 0) + 1;
    low = Math.max(low, live);
    high = Math.min(high, live);
  }
  const endedIndex = endedToken === undefined ? undefined : indexByToken.get(endedToken);
  if (endedIndex !== undefined) {
    if (end?.reason === 'never_granted') high = Math.min(high, 2 * endedIndex);
    else if (end?.reason === 'earlier_history') high = -1;
    else low = Math.max(low, 2 * endedIndex + 2);
  }
  if (recovering === true) high = Math.min(high, 0);
  const id = notGranted ?? withdrawn;
  const request = id === undefined ? undefined : facts.requests.get(id);
  const tenure = request?.token === undefined ? undefined : indexByToken.get(request.token);
  if (tenure !== undefined) {
    if (notGranted !== undefined) high = Math.min(high, 2 * tenure);
    else low = Math.max(low, 2 * tenure + 2);
  }
  return {
    observation,
    low,
    high,
    free: current === 0 || recovering === true,
    undecided: request !== undefined && undecided.has(request) ? request : undefined,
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
