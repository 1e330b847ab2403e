/**
 * Checks that a member had the authority to send each response. A deposed leader must not serve stale state, so its
 * leadership must be confirmed in this term after the call arrived. Either one of its own later entries was applied,
 * or a later ReadIndex round completed.
 *
 * A response that confirms a lease must also wait for a pending Expire of that lease, and for a ClearCheckpoint if the
 * lease is checkpointed. Otherwise the lease could end before its holder's deadline.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AcquireAnswer, AcquireCall } from '../../../src/base/api.js';
import type { CallResult } from '../../../src/replica/types.js';
import { type Calls, type Decided, type OpenCall, subjectOf } from './calls.js';
import { sameEnd } from './contents.js';
import { type LeaderClock, leaseKey } from './leader-clock.js';
import type { LeaderTerm } from './leader-term.js';
import type { LeaseModel, Outcome } from './lease-model.js';
import { sameLimits } from './limits.js';
import type { RaftModel } from './raft-state.js';
import type { Leaving } from './waits.js';

/** Tolerance for floating-point rounding. */
const EPSILON_MS = 1e-6;

/** The model state that a response is checked against. */
export interface ResponseContext {
  readonly model: RaftModel;
  readonly leases: LeaseModel;
  readonly calls: Calls;
  /** The leader term that the process has, or lost in this step. Undefined until its no-op is applied. */
  readonly leaderTerm: LeaderTerm | undefined;
  readonly step: number;
  readonly nowMs: number;
  readonly fail: (text: string) => void;
}

type SuccessResult = Extract<CallResult, { readonly type: 'answer' }>;

/** Checks a result that this process produced itself, as opposed to one that it relays from the leader. */
export function checkAuthority(context: ResponseContext, call: OpenCall, result: CallResult): void {
  if (result.type === 'answer') checkResponse(context, call, result);
  else {
    const outcome = result.type === 'failure' ? result.failure.outcome : result.outcome;
    if (outcome === 'not-done') checkNotDone(context, call);
    if (result.type !== 'failure') return;
    const { reason } = result.failure;
    if (reason === 'REQUEST_TOO_OLD')
      requireDecision(context, call, 'REQUEST_TOO_OLD', ({ type }) => type === 'tooOld');
    if (reason === 'REQUEST_ID_REUSED')
      requireDecision(context, call, 'REQUEST_ID_REUSED', ({ type }) => type === 'reused');
  }
}

/** A call may be reported as `not-done` only if it cannot have taken effect. */
function checkNotDone({ calls, fail }: ResponseContext, call: OpenCall): void {
  if (call.attempted || call.forwardedTo !== undefined)
    fail(`reports call ${call.id} as not done, although it was forwarded`);
  const subject = subjectOf(call.call);
  if (subject === undefined) return;
  const did = calls.decided
    .get(subject)
    ?.some(({ index, outcome: { type } }) => index > call.since.index && type !== 'reused' && type !== 'overQuota');
  // With several calls for one subject, the entry may belong to another of them.
  if (calls.taken.get(subject) === 1 && did === true)
    fail(`reports call ${call.id} as not done, although its entry took effect`);
}

function checkResponse(context: ResponseContext, call: OpenCall, result: SuccessResult): void {
  const { step, fail } = context;
  const { type } = call.call;
  const local = ('freshness' in call.call && call.call.freshness === 'local') || type.startsWith('getSta');
  if (local) {
    if (call.since.step !== step || call.from !== '')
      fail(`responds to local read ${call.id} late or for another node`);
    return;
  }
  if (type === 'transferLeadership') return;
  const leaderTerm = requireLeaderTerm(context, call, result);
  if (leaderTerm === undefined) return;
  const { clock } = leaderTerm;
  const { answer } = result;
  switch (answer.type) {
    case 'verify':
    case 'get':
    case 'list':
    case 'listSemaphores':
      requireRound(context, clock, call);
      return;
    case 'renew':
      requireRound(context, clock, call);
      if (call.call.type !== 'renew') return;
      for (const [at, ref] of call.call.leases.entries()) {
        if (answer.results[at]?.type === 'live') requireNotEnding(context, clock, call, ref);
      }
      return;
    case 'acquire': {
      checkAcquired(context, leaderTerm, call, result, answer.outcome);
      return;
    }
    case 'release':
      requireDecision(context, call, 'released', (own) => {
        if (own.type !== 'released' || own.released !== answer.released) return false;
        if (own.ended === undefined || answer.ended === undefined) return own.ended === answer.ended;
        return sameEnd(own.ended, answer.ended);
      });
      return;
    case 'withdraw':
      requireDecision(context, call, 'withdrawn', (own) => own.type === 'withdrawn');
      return;
    case 'forceRelease':
      requireDecision(context, call, 'force-released', (own) => {
        return (
          own.type === 'forceReleased' && own.released === answer.released && own.currentToken === answer.currentToken
        );
      });
      return;
    case 'changeLimits':
      requireDecision(context, call, 'limitsChanged', (own) => {
        if (own.type !== 'limitsChanged') return false;
        return sameLimits(own.before, answer.before) && sameLimits(own.after, answer.after);
      });
      return;
    case 'changeSemaphore':
      requireDecision(context, call, answer.outcome, (own) => isDeepStrictEqual(own, answer));
      return;
    case 'getStatus':
    case 'getStateHash':
    case 'changeMembers':
    case 'transferLeadership':
  }
}

/** Checks an Acquire's outcome. It must come from the call's own entry, or from the entry that dequeued its request. */
function checkAcquired(
  context: ResponseContext,
  leaderTerm: LeaderTerm,
  call: OpenCall,
  { revision }: SuccessResult,
  outcome: AcquireAnswer['outcome'],
): void {
  const { leases, step, nowMs, fail } = context;
  const { waits, clock } = leaderTerm;
  const { requestId } = call.call as AcquireCall;
  if (waits.isEnding(requestId, step, leases.indexOf(revision))) {
    fail(`responds ${outcome.type} to call ${call.id} while an EndWait for ${requestId} is pending`);
  }
  switch (outcome.type) {
    case 'granted': {
      const { token } = outcome.lease;
      const own = (decided: Outcome): boolean => decided.type === 'granted' && decided.token === token;
      requireDecisionOrDequeue(context, leaderTerm, call, 'granted', own);
      requireNotEnding(context, clock, call, outcome.lease);
      clock.renew(outcome.lease, call.arrivedAt);
      return;
    }
    case 'queued':
      // This response needs no authority, because it only tells the client to call again.
      if (nowMs < call.holdUntil - EPSILON_MS) {
        fail(`responds queued to call ${call.id} ${call.holdUntil - nowMs} ms before its long poll ends`);
      }
      return;
    case 'ended':
      requireDecisionOrDequeue(
        context,
        leaderTerm,
        call,
        'ended',
        ({ type }) => type === 'ended' || type === 'granted',
      );
      return;
    case 'notGranted': {
      const { reason } = outcome;
      const current = outcome.current?.token ?? 0;
      if (reason === 'wait_over') requireDecisionOrDequeue(context, leaderTerm, call, 'waitOver', () => false);
      else {
        requireDecision(context, call, reason, (own) => {
          return own.type === 'notGranted' && own.reason === reason && own.token === current;
        });
      }
    }
  }
}

/**
 * Requires that the call's own entry, or the entry that dequeued its request, produced this outcome. If that entry
 * precedes the call, a later ReadIndex round must confirm the leadership.
 */
function requireDecisionOrDequeue(
  context: ResponseContext,
  { waits, clock }: LeaderTerm,
  call: OpenCall,
  how: Leaving['how'],
  fits: (outcome: Outcome) => boolean,
): void {
  if (decisionOf(context, call, fits) !== undefined) return;
  const { requestId } = call.call as AcquireCall;
  const leaving = waits.leavingFor(requestId, how);
  if (leaving === undefined)
    context.fail(`responds ${how} to call ${call.id}, but none of its entries had that outcome`);
  else if (leaving.index <= call.since.index) requireRound(context, clock, call);
}

/** Returns the leader term behind a response. The leader must be ready and must not have stepped down earlier. */
function requireLeaderTerm(
  { model, leases, leaderTerm, fail }: ResponseContext,
  call: OpenCall,
  result: SuccessResult,
): LeaderTerm | undefined {
  if (leaderTerm === undefined || !model.facts.led.has(leaderTerm.term)) {
    fail(`responds to call ${call.id}, but is not the leader or has not applied its no-op`);
    return undefined;
  }
  const index = leases.indexOf(result.revision);
  const { lostAt } = model.facts;
  if (lostAt !== undefined && index > lostAt) fail(`responds to call ${call.id} after it stepped down`);
  return leaderTerm;
}

function requireRound({ model, fail }: ResponseContext, clock: LeaderClock, call: OpenCall): void {
  const confirmed = model.facts.led.get(clock.term)?.confirmed ?? 0;
  const sent = clock.rounds[confirmed] ?? 0;
  if (sent < call.since.step) {
    fail(
      `responds to call ${call.id}, confirmed by round ${confirmed} of step ${sent}, but the call arrived in step ${call.since.step}`,
    );
  }
}

function requireDecision(
  context: ResponseContext,
  call: OpenCall,
  what: string,
  fits: (outcome: Outcome) => boolean,
): void {
  const found = decisionOf(context, call, fits);
  if (found === undefined)
    context.fail(`responds ${what} to call ${call.id}, but none of its later entries had that outcome`);
}

function decisionOf(
  { calls, model }: ResponseContext,
  call: OpenCall,
  fits: (outcome: Outcome) => boolean,
): Decided | undefined {
  const subject = subjectOf(call.call);
  const decided = subject === undefined ? undefined : calls.decided.get(subject);
  return decided?.find(({ index, term, outcome }) => {
    return index > call.since.index && model.facts.led.has(term) && fits(outcome);
  });
}

/** A leader must not confirm a lease while a pending Expire or an uncleared checkpoint could end it early. */
function requireNotEnding(
  { leases, step, fail }: ResponseContext,
  clock: LeaderClock,
  call: OpenCall,
  lease: { readonly domain: string; readonly token: number },
): void {
  const key = leaseKey(lease);
  const expire = clock.expires.get(key);
  if (expire !== undefined && expire.step < step)
    fail(`says that ${key} is live while its Expire at index ${expire.index} is pending`);
  if (!call.checkpointed.has(key)) return;
  const live = leases.live.get(lease.domain);
  // The lease ended later in this step.
  if (live?.token !== lease.token) return;
  const { cleared, leftMs, checkpointed } = live;
  // A repeated Acquire is confirmed by its own entry, so any ClearCheckpoint before that entry is enough.
  const open = leftMs !== undefined && checkpointed <= call.since.index;
  const missed = cleared?.term !== clock.term || cleared.index <= call.since.index;
  if (call.call.type === 'acquire' ? open : missed) {
    fail(
      `says that ${key} is live, but it was checkpointed when call ${call.id} arrived and no ClearCheckpoint followed`,
    );
  }
}
