/** Completes requests at the leader. Each request gets at most one result, which the router delivers. */
import type { Answer, EndedView, NotGrantedReason } from '../../../base/api.js';
import { assert, violation } from '../../../base/assert.js';
import { failure, type Reason } from '../../../base/errors.js';
import type { NodeId } from '../../../base/ids.js';
import { leaseOf, queueOf } from '../../lease/lookup.js';
import { coolDownsCountAsLeases } from '../../lease/quotas.js';
import { isFullOfPermanent } from '../../lease/semaphore-quota.js';
import type { Lease, QuotaKind, Result } from '../../lease/types.js';
import { renewConfirmed } from '../expiry/renewal.js';
import { coolDownLeftMs } from '../holds/cool-down.js';
import { removeWitness } from '../lifelines/state.js';
import { explainedLeaseView } from '../lifelines/status.js';
import { sharedLimits } from '../limits.js';
import { grantView, leaseState } from '../reads/views.js';
import { queueResult } from '../routing/state.js';
import { type Context, failed, type Leadership } from '../state.js';
import type { CallId, CallResult } from '../types.js';
import { removeLongPoll } from '../waiters/tracker.js';
import type { LeaderRequest } from './state.js';

const HAS_SCHEDULE =
  'the domain has a schedule, and is granted only for its runs: use `schedule` in your client or `fencepost schedule run`, or remove it with `fencepost schedule delete`';

/** Completes a request with `result`, unless it is already done. */
export function complete(context: Context, request: LeaderRequest, result: CallResult): void {
  if (request.done) return;
  abandon(context, request);
  queueResult(context.routing, request, result);
}

/** Marks a request as done and stops tracking it. Callbacks that still refer to it will not respond. */
export function abandon(context: Context, request: LeaderRequest): void {
  request.done = true;
  const { leadership } = context;
  if (leadership === undefined) return;
  leadership.requests.delete(request.origin);
  const { call } = request;
  if (request.awaitsEntry && call.type === 'acquire' && !leadership.retries.has(call.requestId))
    leadership.retries.set(call.requestId, []);
  removeLongPoll(context, leadership, request);
  removeWitness(leadership.lifelines, request);
}

/** Abandons the call `id` that `node` forwarded. */
export function abandonForwarded(context: Context, node: NodeId, id: CallId): void {
  const request = context.leadership?.requests.get({ type: 'peer', node, id });
  if (request !== undefined) abandon(context, request);
}

/** Abandons all calls that `node` forwarded. */
export function forwarderLost(context: Context, node: NodeId): void {
  for (const request of context.leadership?.requests.values() ?? []) {
    if (request.origin.type === 'peer' && request.origin.node === node) abandon(context, request);
  }
}

/**
 * Responds with a grant, which counts as a renewal. It waits for any needed ClearCheckpoint and any Expire in flight.
 */
export function respondGranted(context: Context, leadership: Leadership, request: LeaderRequest, lease: Lease): void {
  renewConfirmed(context, leadership, lease, request.arrivedAt, () => {
    const now = leaseOf(context.lease, lease.domain);
    if (now?.token === lease.token) {
      respondToAcquire(context, request, { type: 'granted', lease: grantView(context.lease, now) });
      return;
    }
    const state = leaseState(context.lease, lease);
    assert(state.type === 'ended', () => `the lease of ${lease.domain} should have ended but is live`);
    respondToAcquire(context, request, state);
  });
}

type AcquireOutcome = Extract<Answer, { type: 'acquire' }>['outcome'];

/** Responds to an acquire. */
export function respondToAcquire(context: Context, request: LeaderRequest, outcome: AcquireOutcome): void {
  if (request.call.type !== 'acquire') throw violation`expected an acquire, got ${request.call.type}`;
  respond(context, request, { type: 'acquire', requestId: request.call.requestId, outcome });
}

/** Responds to a request with the result of its entry. */
export function respondWithResult(
  context: Context,
  request: LeaderRequest,
  result: Exclude<Result, { type: 'granted' | 'queued' }>,
): void {
  switch (result.type) {
    case 'notGranted':
      respondNotGranted(context, request, result.reason, result.current);
      return;
    case 'overQuota':
      rejectOverQuota(context, request, result);
      return;
    case 'ended':
      respondToAcquire(context, request, { type: 'ended', ended: result.ended });
      return;
    case 'tooOld': {
      const revision = context.lease.revision;
      const message = `the request was created before revision ${result.forgotten}, and the records of finished requests up to that revision are evicted`;
      complete(context, request, failed(failure('REQUEST_TOO_OLD', message, { revision })));
      return;
    }
    case 'reused':
      rejectReuse(context, request, result.difference);
      return;
    case 'released':
      respond(context, request, {
        type: 'release',
        released: result.released,
        ended: endedUnless(result.released, result.ended),
      });
      return;
    case 'withdrawn':
      respond(context, request, { type: 'withdraw' });
      return;
    case 'forceReleased':
      respond(context, request, { type: 'forceRelease', released: result.released, currentToken: result.currentToken });
      return;
    case 'limitsChanged': {
      const { before, after } = result;
      respond(context, request, { type: 'changeLimits', before: sharedLimits(before), after: sharedLimits(after) });
      return;
    }
    case 'semaphoreChanged':
      respond(context, request, { type: 'changeSemaphore', outcome: result.outcome, before: result.before });
      return;
    case 'scheduled':
      rejectNotDone(context, request, 'INVALID_REQUEST', HAS_SCHEDULE);
      return;
    case 'scheduleChanged':
      respond(context, request, { ...result, type: 'changeSchedule' });
      return;
    case 'done':
      assert(false, 'an internal command has no caller');
  }
}

/** Responds that the acquire was not granted, with the blocking lease and the current queue length and cool-down. */
export function respondNotGranted(
  context: Context,
  request: LeaderRequest,
  reason: NotGrantedReason,
  current: Lease | undefined,
): void {
  assert(request.call.type === 'acquire', () => `expected an acquire, got ${request.call.type}`);
  const { domain } = request.call;
  respondToAcquire(context, request, {
    type: 'notGranted',
    reason,
    current: current === undefined ? undefined : explainedLeaseView(context, current, request),
    queueLength: queueOf(context.lease, domain).length,
    coolDownLeftMs: coolDownLeftMs(context, domain),
  });
}

/** Rejects a request whose id was first used with other terms or by another owner. */
export function rejectReuse(context: Context, request: LeaderRequest, difference: string): void {
  const message =
    difference === 'owner'
      ? `the request and its lease belong to the certificate subject or token that first used the id, not to ${request.principal.name}; an operator can end the lease with force-release`
      : `the request id was used before with a different ${difference}`;
  rejectNotDone(context, request, 'REQUEST_ID_REUSED', message);
}

function endedUnless(released: boolean, ended: EndedView | undefined): EndedView | undefined {
  assert(released || ended !== undefined, 'a Release that had no effect must report how the lease ended');
  return released ? undefined : ended;
}

/** Responds to a request, with the applied revision. */
export function respond(context: Context, request: LeaderRequest, answer: Answer): void {
  complete(context, request, { type: 'answer', answer, revision: context.lease.revision });
}

/** Fails a request that the state machine rejected. The outcome is `not-done` even if an entry was appended for it. */
function rejectNotDone(context: Context, request: LeaderRequest, reason: Reason, message: string): void {
  complete(context, request, failed(failure(reason, message, { outcome: 'not-done' })));
}

/** Fails a request. The outcome is `unknown` if an entry was appended for it, and `not-done` otherwise. */
export function reject(context: Context, request: LeaderRequest, reason: Reason, message: string): void {
  complete(context, request, failed(failure(reason, message, { outcome: request.proposed ? 'unknown' : 'not-done' })));
}

function rejectOverQuota(
  context: Context,
  request: LeaderRequest,
  { of, what, limit }: Extract<Result, { type: 'overQuota' }>,
): void {
  const problem = `${of} has reached its limit of ${what}: ${limit}`;
  if (what === 'semaphores' && isFullOfPermanent(context.lease, request.principal.name)) {
    const message =
      `${problem}; semaphores that were resized, or created below cluster version 8, ` +
      'are never forgotten, so delete unused ones with `fencepost semaphore delete`';
    complete(context, request, failed({ ...failure('QUOTA_EXCEEDED', message), permanent: true }));
    return;
  }
  if (what === 'schedules') {
    const message = `${problem}; delete unused ones with \`fencepost schedule delete\``;
    complete(context, request, failed({ ...failure('QUOTA_EXCEEDED', message), permanent: true }));
    return;
  }
  rejectNotDone(context, request, 'QUOTA_EXCEEDED', problem + quotaHint(context, what));
}

/** Explains a quota that releasing leases does not free. */
function quotaHint({ lease }: Context, what: QuotaKind): string {
  if (what === 'semaphores' && lease.grantsFrozen) return '; idle ones make room only after the grant freeze';
  if (what === 'semaphores') return '; this limit is fixed, but a semaphore that becomes idle makes room';
  if (what === 'cool-downs')
    return '; wait until some end, shorten minimum holds and cool-downs, or raise its quota of leases above this limit';
  const counted = what.startsWith('leases') && lease.coolDowns.size > 0 && coolDownsCountAsLeases(lease);
  return counted
    ? '; below cluster version 6, a domain counts as a lease until its cool-down or minimum hold ends'
    : '';
}
