/**
 * The input of the checker. A history lists the calls that clients made to one incarnation, with their outcomes. A
 * recorder must follow these rules:
 *  - An operation is one call to one node, not one call to the client library. A retried Acquire with the same request
 *    id is a separate operation.
 *  - Every call on a domain is recorded, from every client. A grant without a recorded request is a violation.
 *  - A Renew of many leases counts as one operation for each lease; see {@link splitRenewal}.
 *  - Different request ids use different holders or metadata, because a lease in a response has no request id.
 */
import type {
  Answer,
  ChangeLimitsCall,
  ChangeMembersCall,
  ForwardableCall,
  ListCall,
  TransferLeadershipCall,
} from '../../../src/base/api.js';
import type { NodeId, RequestId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { LifelineCall } from '../../../src/base/lifeline.js';
import type { ChangeScheduleCall, ListSchedulesCall } from '../../../src/base/schedules.js';
import type { ChangeSemaphoreCall, ListSemaphoresCall } from '../../../src/base/semaphores.js';

/** The calls that the checker understands. */
export type CheckedCall = Exclude<
  ForwardableCall,
  | TransferLeadershipCall
  | ListCall
  | ChangeLimitsCall
  | ChangeMembersCall
  | ChangeSemaphoreCall
  | ListSemaphoresCall
  | ChangeScheduleCall
  | ListSchedulesCall
  | LifelineCall
>;

/** The outcome of a call. */
export type Outcome =
  /** The call got a response. `revision` comes from the response header. */
  | { readonly type: 'answer'; readonly answer: Answer; readonly revision: Revision }
  /** The call was never sent, or was rejected without effect (trailer `fencepost-outcome: not-done`). */
  | { readonly type: 'not-done' }
  /** Any other error, or no response. The call may have taken effect, may do so later, or may never. */
  | { readonly type: 'unknown' };

/** One call. All times of a history are milliseconds on one monotonic clock: true time, or the recorder's clock. */
export interface Operation {
  /** The caller's name, for violation messages. */
  readonly client: string;
  /** The node that was called. */
  readonly node?: NodeId;
  readonly call: CheckedCall;
  /** A time before the call was sent. */
  readonly invokedAt: number;
  /** A time after the response arrived. It is ignored, and may be undefined, if the call got no response. */
  readonly returnedAt: number | undefined;
  readonly outcome: Outcome;
  /**
   * The holder's safe deadline on the history's clock, if the response grants or renews a lease. By default it is
   * computed from `invokedAt` for a clock without drift. A recorder that knows the holder's drift sets the true value.
   */
  readonly safeUntil?: number;
}

/** Facts from the applied log of any member. They decide the questions that the responses leave open. */
export interface LogFacts {
  /** The token that each request was granted. It must be complete up to the highest revision in any response. */
  readonly granted: ReadonlyMap<RequestId, Revision>;
}

/** Splits a Renew into one operation for each lease. Any other operation is returned unchanged. */
export function splitRenewal(operation: Operation): readonly Operation[] {
  const { call, outcome } = operation;
  if (call.type !== 'renew' || call.leases.length === 1) return [operation];
  return call.leases.map((lease, index) => {
    const one: CheckedCall = { type: 'renew', leases: [lease] };
    if (outcome.type !== 'answer' || outcome.answer.type !== 'renew') return { ...operation, call: one };
    const results = outcome.answer.results.slice(index, index + 1);
    return { ...operation, call: one, outcome: { ...outcome, answer: { type: 'renew', results } } };
  });
}
