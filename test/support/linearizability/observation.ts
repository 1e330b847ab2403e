/** Converts the response of any call into one common form: the facts that it reports about its domain. */
import type { AcquireAnswer, Answer, EndedView, EndReason, LeaseState, LeaseView } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import type { CheckedCall, Operation } from './operations.js';

/** How a lease ended, as far as a response reports it. */
export interface End {
  readonly reason: EndReason;
  /** The principal that ended the lease. This and `note` are undefined if the response has no such fields. */
  readonly by: string | undefined;
  readonly note: string | undefined;
}

/**
 * An operation and the facts in its response. An operation without a response has no facts. All facts hold at the one
 * moment at which the responding node read its state.
 */
export interface Observation {
  readonly operation: Operation;
  /** The token of the live lease, or 0 if the domain is free. Undefined if the response does not say. */
  readonly current?: Revision;
  /** The live lease in full. */
  readonly view?: LeaseView;
  /** The TTL of the lease `current`, if the response has no full `view`. */
  readonly ttlMs?: number;
  /** The token of a lease that has ended or never existed. `end.reason` says which. */
  readonly endedToken?: Revision;
  readonly end?: End;
  /** The request that was granted `endedToken`, or `current` if there is no `endedToken`. */
  readonly grantedTo?: RequestId;
  /** A request that has not been granted so far. */
  readonly notGranted?: RequestId;
  /** A request that holds no lease and will never get one. */
  readonly withdrawn?: RequestId;
  /** The request `withdrawn` left the queue without a Withdraw call. */
  readonly left?: true;
  /**
   * The request waits or has waited, so this call may cause a grant that its response does not show. The grant may come
   * later. It may also have raced with the end of the wait, and been released before any client learned of it.
   */
  readonly waits?: true;
  /** The grant freeze is still active, so this incarnation has granted nothing yet. */
  readonly recovering?: true;
  /** The caller holds `current`, and counts its safe deadline from this call. */
  readonly confirms?: true;
  /** Describes how the response fails to match the call. */
  readonly problem?: string;
}

/** Returns the domain of a call. Throws for a Renew that does not name exactly one lease. */
export function domainOf(call: CheckedCall): Domain {
  switch (call.type) {
    case 'renew': {
      const [first] = call.leases;
      if (first === undefined || call.leases.length > 1) throw new Error('a renew operation must name one lease');
      return first.domain;
    }
    case 'release':
    case 'verify':
      return call.lease.domain;
    case 'acquire':
    case 'withdraw':
    case 'get':
    case 'forceRelease':
      return call.domain;
  }
}

/** Returns the token that a call names, if any. */
export function tokenOf(call: CheckedCall): Revision | undefined {
  switch (call.type) {
    case 'renew':
      return call.leases[0]?.token;
    case 'release':
    case 'verify':
      return call.lease.token;
    case 'forceRelease':
      return call.token;
    case 'acquire':
    case 'withdraw':
    case 'get':
      return undefined;
  }
}

/** Extracts the facts from the operation's response. */
export function observationOf(operation: Operation): Observation {
  if (operation.outcome.type !== 'answer') return { operation };
  const observation = { operation, ...read(operation.call, operation.outcome.answer) };
  const { view } = observation;
  if (view !== undefined && view.domain !== domainOf(operation.call)) {
    return { operation, problem: `reports a lease of another domain, ${view.domain}` };
  }
  return observation;
}

type ResponseFacts = Omit<Observation, 'operation'>;

function read(call: CheckedCall, answer: Answer): ResponseFacts {
  switch (answer.type) {
    case 'acquire':
      if (call.type === 'acquire' && answer.requestId === call.requestId) return acquired(call.requestId, answer);
      break;
    case 'renew': {
      const [result] = answer.results;
      if (call.type !== 'renew' || result === undefined || answer.results.length > 1) break;
      const facts = state(call, result);
      return result.type === 'live' ? { confirms: true, ...facts } : facts;
    }
    case 'verify':
      if (call.type === 'verify') return state(call, answer.outcome);
      break;
    case 'release':
      if (call.type !== 'release') break;
      if (answer.released)
        return {
          ...endedWith(call.lease.token, 'released'),
          ...(answer.ended && { problem: 'also reports another end' }),
        };
      return answer.ended === undefined ? { problem: 'does not say how the lease ended' } : ended(call, answer.ended);
    case 'withdraw':
      if (call.type === 'withdraw') return { withdrawn: call.requestId };
      break;
    case 'get':
      if (call.type !== 'get' || answer.domain !== call.domain) break;
      return answer.lease === undefined ? { current: ZERO_REVISION } : live(answer.lease);
    case 'forceRelease':
      if (call.type !== 'forceRelease') break;
      if (answer.currentToken === call.token) return { problem: 'reports that the lease is still live' };
      if (!answer.released) return { current: answer.currentToken };
      // The response says nothing about the current lease, because a waiter may hold the domain by now.
      return endedWith(call.token, 'force_released');
    case 'list':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'listSemaphores':
    case 'changeSchedule':
    case 'listSchedules':
    case 'lifeline':
    case 'changeMembers':
    case 'transferLeadership':
    case 'getStatus':
    case 'getHistory':
    case 'getStateHash':
  }
  return { problem: 'has a response that does not match the call' };
}

function acquired(requestId: RequestId, { outcome }: AcquireAnswer): ResponseFacts {
  switch (outcome.type) {
    case 'granted':
      return { grantedTo: requestId, confirms: true, ...live(outcome.lease) };
    case 'queued':
      // The response that precedes the grant of an old poll names no lease, whether or not the domain was free.
      if (outcome.position === 1 && outcome.current === undefined) return { notGranted: requestId, waits: true };
      return { ...currentLease(outcome.current), notGranted: requestId, waits: true };
    case 'notGranted':
      if (outcome.reason === 'recovering') return { recovering: true, notGranted: requestId };
      if (outcome.current === undefined && outcome.reason === 'held')
        return { problem: 'does not name the lease that holds the domain' };
      if (outcome.reason === 'wait_over')
        return { ...currentLease(outcome.current), withdrawn: requestId, left: true, waits: true };
      return { notGranted: requestId, ...currentLease(outcome.current) };
    case 'ended': {
      const { lease, reason, currentToken } = outcome.ended;
      if (lease !== undefined) return { ...end(outcome.ended), endedToken: lease.token, grantedTo: requestId };
      if (reason === 'left_queue') return { withdrawn: requestId, left: true, waits: true, current: currentToken };
      return reason === 'withdrawn'
        ? { withdrawn: requestId, current: currentToken }
        : { problem: 'does not name the lease that ended' };
    }
  }
}

/** A domain with waiters can be free: during a cool-down, or while it awaits the next call of a waiter. */
function currentLease(current: LeaseView | undefined): ResponseFacts {
  return current === undefined ? { current: ZERO_REVISION } : live(current);
}

function live(view: LeaseView): ResponseFacts {
  return { current: view.token, view };
}

function state(call: CheckedCall, result: LeaseState): ResponseFacts {
  const token = tokenOf(call);
  if (result.type === 'ended' || token === undefined) {
    return result.type === 'ended' ? ended(call, result.ended) : { problem: 'names no lease' };
  }
  return { current: token, ttlMs: result.ttlMs };
}

function ended(call: CheckedCall, view: EndedView): ResponseFacts {
  const token = tokenOf(call);
  if (token === undefined || view.lease?.token !== token || view.lease.domain !== domainOf(call)) {
    return { problem: 'reports the end of another lease' };
  }
  if (view.currentToken === token) return { problem: 'reports the lease as both ended and live' };
  return { endedToken: token, ...end(view) };
}

function end({ reason, by, note, currentToken }: EndedView): ResponseFacts {
  return { end: { reason, by, note }, current: currentToken };
}

function endedWith(token: Revision, reason: EndReason): ResponseFacts {
  return { endedToken: token, end: { reason, by: undefined, note: undefined } };
}
