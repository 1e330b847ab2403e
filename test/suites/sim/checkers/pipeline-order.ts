import type { Call } from '../../../../src/base/api.js';
import { nameOf } from '../../../../src/base/domain.js';
import type { Attempt } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Report } from '../observation.js';

/**
 * Reports OVERTAKE when a call of one connection takes effect before an earlier call that it must follow. It
 * compares the revisions of their responses. LINEAR allows either order, because the calls overlap.
 */
export class PipelineOrderChecker {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** Each open attempt, with the ordered pairs that it belongs to. */
  readonly #open = new Map<Attempt, (readonly [earlier: Attempt, later: Attempt])[]>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  sent(later: Attempt): void {
    const pairs = [...this.#open.keys()]
      .filter(({ call }) => mustPrecede(call, later.call))
      .map((earlier) => [earlier, later] as const);
    for (const pair of pairs) this.#open.get(pair[0])?.push(pair);
    this.#open.set(later, pairs);
  }

  /** The attempt has its reply, or was dropped. */
  ended(attempt: Attempt): void {
    for (const [earlier, later] of this.#open.get(attempt) ?? []) {
      const [first, second] = [revisionOf(earlier), revisionOf(later)];
      if (first === undefined || second === undefined) continue;
      this.#coverage.count('pipeline order checked');
      if (first <= second) continue;
      const text = `a ${later.call.type} at revision ${second} overtook a ${earlier.call.type} at revision ${first}`;
      this.#report({ code: 'OVERTAKE', text: `from ${later.process} to ${later.node}, ${text}` });
    }
    this.#open.delete(attempt);
  }
}

function revisionOf({ reply, respondedWith }: Attempt): number | undefined {
  return reply?.type === 'answer' ? respondedWith?.revision : undefined;
}

function mustPrecede(earlier: Call, later: Call): boolean {
  const name = orderedName(earlier);
  if (name === undefined || name !== orderedName(later)) return false;
  if (isContending(earlier) !== isContending(later)) return earlier.type === 'release';
  // A queued acquire lets later calls pass, and gets its response after them.
  if (earlier.type === 'acquire' && earlier.waitMs > 0) return false;
  return !isUnordered(earlier) && !isUnordered(later);
}

function isContending({ type }: Call): boolean {
  return type === 'acquire' || type === 'withdraw';
}

/** The client waives the order when it waits for a slot or a share, and when it releases one. */
function isUnordered(call: Call): boolean {
  if (call.type === 'acquire') return call.waitMs > 0 && (call.slots > 1 || call.shared === true);
  return call.type === 'release' && nameOf(call.lease.domain) !== call.lease.domain;
}

/** Returns undefined for a call that has no order, such as a renewal. */
function orderedName(call: Call): string | undefined {
  if (call.type === 'acquire' || call.type === 'withdraw') return call.domain;
  return call.type === 'release' ? nameOf(call.lease.domain) : undefined;
}
