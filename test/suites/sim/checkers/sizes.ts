/** Checks the encoded size of List pages, and counts how often a node runs into its size and work limits. */
import { encodeForwardedResult } from '../../../../src/wire/peer/forward.js';
import type { Coverage } from '../coverage.js';
import type { Report, Step } from '../observation.js';

/** Checks one step of a member. */
export function checkSizes({ effects, context }: Step, report: Report, coverage: Coverage): void {
  const { leadership, reads, snapshot, options } = context;
  if (reads.deferred.waiting.length > 0) coverage.count('read deferred');
  if (reads.hash !== undefined) coverage.count('state hash deferred');
  if (snapshot.incoming?.loading !== undefined) coverage.count('snapshot load deferred');
  if ((leadership?.holderCalls.waiting.length ?? 0) > 0) coverage.count('renewal or release deferred');
  if ((leadership?.otherCalls.waiting.length ?? 0) > 0) coverage.count('other call deferred');
  for (const effect of effects) {
    if (effect.type !== 'answer') continue;
    const { id, result } = effect;
    if (result.type === 'failure' && result.failure.message.includes('memory quota')) coverage.count('memory quota');
    // A page always includes its first domain, even if that one exceeds the limit.
    if (result.type !== 'answer' || result.answer.type !== 'list' || result.answer.domains.length < 2) continue;
    const { length } = encodeForwardedResult({ id, result });
    if (length > options.maxPageBytes) {
      report({ code: 'SIZE', text: `a page has ${length} bytes; the limit is ${options.maxPageBytes}` });
    }
  }
}
