/** A client may run the dispatchers of the queues that are named like its own domains, and of no others. */
import { prefixProblem } from '../../base/domain.js';

/** The dispatcher of a queue holds the lease on this prefix and the queue's name. */
const OUTBOX = 'outbox/';

/** Returns the prefixes that a holder of `prefixes` lacks for its queues. */
export function outboxPrefixes(prefixes: readonly string[]): string[] {
  if (prefixes.includes('') || prefixes.includes(OUTBOX)) return [];
  return prefixes
    .filter((prefix) => !prefix.startsWith(OUTBOX))
    .map((prefix) => OUTBOX + prefix)
    .filter((prefix) => !prefixes.includes(prefix) && prefixProblem(prefix) === undefined);
}
