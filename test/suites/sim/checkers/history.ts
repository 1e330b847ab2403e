/** Builds the client history of one incarnation and passes it to the checker in `test/support/linearizability`. */
import type { AcquireAnswer, LeaseRef } from '../../../../src/base/api.js';
import { nameOf, slotOf } from '../../../../src/base/domain.js';
import type { Domain, Incarnation, RequestId } from '../../../../src/base/ids.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { judge } from '../../../support/linearizability/check-history.js';
import {
  splitRenewal,
  type CheckedCall,
  type Operation,
  type Outcome,
} from '../../../support/linearizability/operations.js';
import type { Attempt } from '../clients/attempts.js';
import type { Violation } from '../observation.js';
import { safeHoldMs } from './holds.js';

/**
 * Returns the operations that clients sent to one incarnation. A call without a response may have reached any
 * incarnation, so it appears in every history. The checker never requires such a call to have taken effect.
 *
 * Each slot of a semaphore is checked as a separate domain, provided that `grants` maps the requests to their slots.
 * Whether a slot was free for a request that never got one is left to the reference model.
 */
export function historyOf(
  incarnation: Incarnation,
  attempts: readonly Attempt[],
  grants: ReadonlyMap<RequestId, LeaseRef> | undefined,
): Operation[] {
  const history: Operation[] = [];
  const semaphoreRequests = new Set<RequestId>();
  for (const { call } of attempts) if (call.type === 'acquire' && call.slots > 1) semaphoreRequests.add(call.requestId);
  for (const attempt of attempts) {
    const { client, node, sentAt, rate, receivedAt, respondedWith: answeredBy } = attempt;
    const call = callToCheck(attempt, semaphoreRequests, grants);
    if (call === undefined) continue;
    if (answeredBy !== undefined && answeredBy.incarnation !== incarnation) continue;
    // A response that names no slot is about the whole semaphore. The request may still have held its slot briefly,
    // between a handoff and the EndWait that took the slot back, so the outcome for that slot is unknown.
    const aboutOtherSlots =
      call.type === 'acquire' && semaphoreRequests.has(call.requestId) && namesNoSlot(attempt.reply);
    const outcome: Outcome = aboutOtherSlots ? { type: 'unknown' } : outcomeOf(attempt);
    if (outcome.type !== 'answer') {
      history.push({ client, node, call, invokedAt: sentAt, returnedAt: undefined, outcome });
      continue;
    }
    const completed = { client, node, call, invokedAt: sentAt, returnedAt: receivedAt, outcome };
    for (const operation of splitRenewal(completed)) {
      const ttlMs = confirmedTtlMs(operation.outcome);
      history.push(ttlMs === 0 ? operation : { safeUntil: sentAt + safeHoldMs(ttlMs) / rate, ...operation });
    }
  }
  return history;
}

/** Ends the safe periods of the leases that their crash grace has ended, at that time. */
export function withCrashes(
  history: readonly Operation[],
  crashes: readonly (LeaseRef & { readonly at: number })[],
): Operation[] {
  return history.map((operation) => {
    const lease = confirmedLease(operation);
    const crash = crashes.find(({ domain, token }) => domain === lease?.domain && token === lease.token);
    if (crash === undefined || operation.safeUntil === undefined) return operation;
    return { ...operation, safeUntil: Math.min(operation.safeUntil, crash.at) };
  });
}

function confirmedLease({ call, outcome }: Operation): LeaseRef | undefined {
  if (call.type === 'renew') return call.leases[0];
  if (outcome.type !== 'answer' || outcome.answer.type !== 'acquire') return undefined;
  return outcome.answer.outcome.type === 'granted' ? outcome.answer.outcome.lease : undefined;
}

/**
 * Removes the domains that had readers from a history and its grants. The search knows only exclusive leases, so the
 * reference model checks those domains.
 */
export function withoutShared(
  history: readonly Operation[],
  grants: ReadonlyMap<RequestId, LeaseRef> | undefined,
): Parameters<typeof checkHistory> {
  const names = new Set(history.flatMap(({ call }) => (call.type === 'acquire' && call.shared ? [call.domain] : [])));
  return [
    history.flatMap((operation) => withoutNames(operation, names)),
    grants && new Map([...grants].filter(([, { domain }]) => !names.has(nameOf(domain)))),
  ];
}

function withoutNames(operation: Operation, names: ReadonlySet<Domain>): Operation[] {
  const { call } = operation;
  const isKept = ({ domain }: { readonly domain: Domain }): boolean => !names.has(nameOf(domain));
  if (call.type !== 'renew') return isKept('lease' in call ? call.lease : call) ? [operation] : [];
  // Only a renewal without a response still has several leases.
  const leases = call.leases.filter(isKept);
  return leases.length === 0 ? [] : [{ ...operation, call: { ...call, leases } }];
}

/**
 * Removes the operations on leases and requests that `first` restored from a backup. They began in another history, so
 * only the reference model can check them.
 */
export function withoutRestored(history: readonly Operation[], { genesis, records }: Loaded): readonly Operation[] {
  if (genesis.stateDigest === '') return history;
  const finished = records.flatMap((record) => (record.type === 'finished' ? record.requests : []));
  const requestIds = new Set(finished.map(({ requestId }) => requestId));
  const isOld = (token: number): boolean => token <= genesis.numbering.base;
  return history.flatMap((operation): Operation[] => {
    const { call, outcome } = operation;
    switch (call.type) {
      case 'acquire':
      case 'withdraw': {
        // A restored request can be granted after its record is evicted.
        const isGranted =
          outcome.type === 'answer' && outcome.answer.type === 'acquire' && outcome.answer.outcome.type === 'granted';
        if (!requestIds.has(call.requestId) || isGranted) return [operation];
        return [{ ...operation, returnedAt: undefined, outcome: { type: 'unknown' } }];
      }
      case 'renew':
        return call.leases.every(({ token }) => isOld(token)) ? [] : [operation];
      case 'release':
      case 'verify':
        return isOld(call.lease.token) ? [] : [operation];
      case 'forceRelease':
        return isOld(call.token) ? [] : [operation];
      case 'get':
        return [operation];
    }
  });
}

/** Returns the violations in a history. A history that the checker cannot decide also counts as a violation. */
export function checkHistory(
  history: readonly Operation[],
  grants: ReadonlyMap<RequestId, LeaseRef> | undefined,
): Violation[] {
  const granted = grants && new Map([...grants].map(([requestId, { token }]) => [requestId, token]));
  const verdict = judge(history, granted && { granted });
  switch (verdict.type) {
    case 'holds':
      return [];
    case 'unknown':
      return [{ code: 'LINEAR', text: `the checker could not decide the history of ${verdict.domain}` }];
    case 'violated':
      return verdict.violations.map((fault) => {
        const [code = 'LINEAR', ...text] = fault.split(': ');
        return { code, text: text.join(': ') };
      });
  }
}

/** Returns the call as an operation on one domain or slot, or undefined if this checker skips it. */
function callToCheck(
  { call, reply }: Attempt,
  semaphoreRequests: ReadonlySet<RequestId>,
  grants: ReadonlyMap<RequestId, LeaseRef> | undefined,
): CheckedCall | undefined {
  switch (call.type) {
    // A List spans many domains, so the reference model checks it instead.
    case 'list':
    case 'transferLeadership':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'listSemaphores':
    case 'changeSchedule':
    case 'listSchedules':
    case 'lifeline':
    case 'changeMembers':
    case 'getStatus':
    case 'getHistory':
    case 'getStateHash':
      return undefined;
    case 'acquire':
    case 'withdraw': {
      if (!semaphoreRequests.has(call.requestId)) return isSlotsMismatch(reply) ? undefined : call;
      const granted = grants?.get(call.requestId);
      return granted === undefined ? undefined : { ...call, domain: granted.domain };
    }
    case 'renew':
      if (grants !== undefined) return call;
      return call.leases.some(({ domain }) => slotOf(domain) !== undefined) ? undefined : call;
    case 'release':
    case 'verify':
      return grants === undefined && slotOf(call.lease.domain) !== undefined ? undefined : call;
    case 'get':
    case 'forceRelease':
      // The end of a cool-down ends no lease.
      if ('coolDown' in call) return undefined;
      return grants === undefined && slotOf(call.domain) !== undefined ? undefined : call;
  }
}

/** Whether the acquire was rejected for its slot count. Such a response says nothing about who holds a domain. */
function isSlotsMismatch(reply: Attempt['reply']): boolean {
  const outcome = acquireOutcome(reply);
  return outcome?.type === 'notGranted' && outcome.reason === 'slots_differ';
}

/** Whether the response names no slot: the request is not granted, is queued, or has ended without a known lease. */
function namesNoSlot(reply: Attempt['reply']): boolean {
  const outcome = acquireOutcome(reply);
  if (outcome?.type === 'ended') return outcome.ended.lease === undefined;
  return outcome?.type === 'notGranted' || outcome?.type === 'queued';
}

function acquireOutcome(reply: Attempt['reply']): AcquireAnswer['outcome'] | undefined {
  return reply?.type === 'answer' && reply.answer.type === 'acquire' ? reply.answer.outcome : undefined;
}

/** Returns the TTL of the lease that the response grants or renews, or 0 if it confirms no lease. */
function confirmedTtlMs(outcome: Outcome): number {
  if (outcome.type !== 'answer') return 0;
  const { answer } = outcome;
  if (answer.type === 'acquire') return answer.outcome.type === 'granted' ? answer.outcome.lease.ttlMs : 0;
  const result = answer.type === 'renew' ? answer.results[0] : undefined;
  return result?.type === 'live' ? result.ttlMs : 0;
}

function outcomeOf({ reply, respondedWith: answeredBy }: Attempt): Outcome {
  if (reply?.type === 'answer' && answeredBy !== undefined) {
    return { type: 'answer', answer: reply.answer, revision: answeredBy.revision };
  }
  if (reply?.type === 'failure' && reply.failure.outcome === 'not-done') return { type: 'not-done' };
  if (reply?.type === 'noResponse' && !reply.reached) return { type: 'not-done' };
  return { type: 'unknown' };
}
