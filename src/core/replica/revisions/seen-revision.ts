/**
 * Rejects an acquire whose client has seen a higher revision than the leader has, because its token would be too low.
 * The client's revision never enters the log, so a client that invents one cannot move the cluster's revision.
 */
import type { AcquireCall } from '../../../base/api.js';
import { MAX_BOOTSTRAP_CLOCK_SPREAD_MS } from '../../../base/limits.js';
import { reportRevisionAhead } from '../health/alarms.js';
import { afterRound } from '../leader/propose.js';
import { reject } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { advanceAgain } from './advance.js';
import { revisionAtTime } from './lead.js';

/** Whether an entry that is appended now might get a revision that the client has already seen. */
export function hasSeenMore({ lease }: Context, { revisions }: Leadership, { seenRevision }: AcquireCall): boolean {
  return seenRevision > lease.revision && seenRevision > revisions.advancedTo;
}

/** Rejects the request, or calls `restart` if the revision has caught up in the meantime. Grants must not be blocked. */
export function rejectAhead(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  call: AcquireCall,
  restart: () => void,
): void {
  // A deposed leader is behind its successor's clients too. It never confirms the round, and the call is routed again.
  afterRound(context, leadership, () => {
    if (request.done) return;
    if (!hasSeenMore(context, leadership, call)) {
      restart();
      return;
    }
    reportRevisionAhead(context, call.seenRevision, request.principal.name);
    // An Advance cannot reach a revision above the clock.
    if (call.seenRevision <= revisionAtTime(context.genesis, context.time.unixMs + MAX_BOOTSTRAP_CLOCK_SPREAD_MS))
      advanceAgain(context, leadership);
    const message = `the client has seen revision ${call.seenRevision}, but the leader is at ${context.lease.revision} and grants no lower token`;
    reject(context, request, 'NODE_BEHIND', message);
  });
}
