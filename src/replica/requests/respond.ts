/** Completes requests at the leader. Each request gets at most one result, through `context.completed`. */
import type { EndedView, NotGrantedReason } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { failure, type Reason } from '../../base/errors.js';
import { revisionAt } from '../../base/revision.js';
import { leaseOf, queueOf } from '../../lease/lookup.js';
import type { Lease, Result } from '../../lease/types.js';
import { coolDownLeftMs } from '../expiry/cool-down.js';
import { whenAnswerable } from '../expiry/renewal.js';
import { sharedLimits } from '../limits.js';
import { type Context, failed, type Leadership, originKey, type Served } from '../state.js';
import type { CallResult } from '../types.js';
import { letGo } from '../waiters/tracker.js';
import { leaseState, leaseView } from './views.js';

/** Completes a request with `result`, unless it is already done. */
export function complete(context: Context, served: Served, result: CallResult): void {
  if (served.done) return;
  abandon(context, served);
  context.completed.push({ served, result });
}

/** Marks a request as done and stops tracking it. Callbacks that still refer to it will not respond. */
export function abandon(context: Context, served: Served): void {
  served.done = true;
  const { leadership } = context;
  if (leadership === undefined) return;
  leadership.served.delete(originKey(served.origin));
  letGo(context, leadership, served);
}

/**
 * Responds with a grant, which counts as a renewal. It waits for any needed ClearCheckpoint and any Expire in flight.
 */
export function answerGranted(context: Context, leadership: Leadership, served: Served, lease: Lease): void {
  whenAnswerable(context, leadership, lease, served.arrivedAt, () => {
    const now = leaseOf(context.lease, lease.domain);
    if (now?.token === lease.token) {
      answerAcquire(context, served, { type: 'granted', lease: leaseView(now) });
      return;
    }
    const state = leaseState(context.lease, lease);
    assert(state.type === 'ended', () => `the lease of ${lease.domain} should have ended but is live`);
    answerAcquire(context, served, state);
  });
}

type AcquireOutcome = Extract<Extract<CallResult, { type: 'answer' }>['answer'], { type: 'acquire' }>['outcome'];

/** Responds to an acquire. */
export function answerAcquire(context: Context, served: Served, outcome: AcquireOutcome): void {
  assert(served.call.type === 'acquire', () => `expected an acquire, got ${served.call.type}`);
  answer(context, served, { type: 'acquire', requestId: served.call.requestId, outcome });
}

/** Responds to a request with the result of its entry. */
export function answerResult(
  context: Context,
  served: Served,
  result: Exclude<Result, { type: 'granted' | 'queued' }>,
): void {
  switch (result.type) {
    case 'notGranted':
      answerNotGranted(context, served, result.reason, result.current);
      return;
    case 'overQuota': {
      const { of, what, limit } = result;
      refuseForGood(context, served, 'QUOTA_EXCEEDED', `${of} has reached its limit of ${what}: ${limit}`);
      return;
    }
    case 'ended':
      answerAcquire(context, served, { type: 'ended', ended: result.ended });
      return;
    case 'tooOld': {
      const revision = context.lease.revision;
      const message = `the request was created before revision ${result.forgotten}, and the records of finished requests up to that revision are evicted`;
      complete(context, served, failed(failure('REQUEST_TOO_OLD', message, { revision })));
      return;
    }
    case 'reused':
      refuseReuse(context, served, result.difference);
      return;
    case 'released':
      answer(context, served, {
        type: 'release',
        released: result.released,
        ended: endedUnless(result.released, result.ended),
      });
      return;
    case 'withdrawn':
      answer(context, served, { type: 'withdraw' });
      return;
    case 'forceReleased':
      answer(context, served, { type: 'forceRelease', released: result.released, currentToken: result.currentToken });
      return;
    case 'limitsChanged': {
      const { before, after } = result;
      answer(context, served, { type: 'changeLimits', before: sharedLimits(before), after: sharedLimits(after) });
      return;
    }
    case 'done':
      assert(false, 'an internal command has no caller');
  }
}

/** Responds that the acquire was not granted, with the blocking lease and the current queue length and cool-down. */
export function answerNotGranted(
  context: Context,
  served: Served,
  reason: NotGrantedReason,
  current: Lease | undefined,
): void {
  assert(served.call.type === 'acquire', () => `expected an acquire, got ${served.call.type}`);
  const { domain } = served.call;
  answerAcquire(context, served, {
    type: 'notGranted',
    reason,
    current: current === undefined ? undefined : leaseView(current),
    queueLength: queueOf(context.lease, domain).length,
    coolDownLeftMs: coolDownLeftMs(context, domain),
  });
}

/** Rejects a request whose id was first used with other terms or by another owner. */
export function refuseReuse(context: Context, served: Served, difference: string): void {
  const message =
    difference === 'owner'
      ? `the request and its lease belong to the certificate subject that first used the id, not to ${served.principal.name}`
      : `the request id was used before with a different ${difference}`;
  refuseForGood(context, served, 'REQUEST_ID_REUSED', message);
}

function endedUnless(released: boolean, ended: EndedView | undefined): EndedView | undefined {
  assert(released || ended !== undefined, 'a Release that had no effect must report how the lease ended');
  return released ? undefined : ended;
}

/** Responds to a request, with the applied revision. */
export function answer(
  context: Context,
  served: Served,
  value: Extract<CallResult, { type: 'answer' }>['answer'],
): void {
  const revision = revisionAt(context.genesis.history, context.applied);
  complete(context, served, { type: 'answer', answer: value, revision });
}

/** Fails a request that the state machine rejected. The outcome is `not-done` even if an entry was appended for it. */
function refuseForGood(context: Context, served: Served, reason: Reason, message: string): void {
  complete(context, served, failed(failure(reason, message, { outcome: 'not-done' })));
}

/** Fails a request. The outcome is `unknown` if an entry was appended for it, and `not-done` otherwise. */
export function refuse(context: Context, served: Served, reason: Reason, message: string): void {
  complete(context, served, failed(failure(reason, message, { outcome: served.proposed ? 'unknown' : 'not-done' })));
}
