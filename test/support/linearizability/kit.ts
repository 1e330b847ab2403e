/** Builders for example operations. They use one domain, one holder for each request, and times in milliseconds. */
import type { AcquireAnswer, Answer, EndedView, EndReason, LeaseState, LeaseView } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { domainAnswer, notGranted, PLAIN } from '../answers.js';
import type { CheckedCall, Operation } from './operations.js';

/** The TTL of every lease. */
export const TTL_MS = 1_000;
/** The time from sending a successful Acquire or Renew to the holder's safe deadline. */
export const SAFE_MS = 940;
const DOMAIN = 'd' as Domain;

/** When a call was sent and when its response arrived. */
export type When = readonly [invokedAt: number, returnedAt: number];

export const rev = (value: number): Revision => value as Revision;

/** The lease with this token, granted to `request`. */
export function lease(token: number, request: string): LeaseView {
  const holder = `holder of ${request}`;
  return { domain: DOMAIN, token: rev(token), holder, metadata: [], ttlMs: TTL_MS, grantedAtUnixMs: 1 };
}

/** The end of a lease, or of a request without one. */
export function ended(token: number | undefined, reason: EndReason, current = 0): EndedView {
  const ref = token === undefined ? undefined : { domain: DOMAIN, token: rev(token) };
  return { lease: ref, reason, by: '', note: '', currentToken: rev(current) };
}

type AcquireOutcome = AcquireAnswer['outcome'];

/** Calls whose response was lost. They may have taken effect. */
export const unanswered = {
  acquire: (sentAt: number, request: string): Operation => withoutResponse(sentAt, acquireCall(request)),
  release: (sentAt: number, token: number): Operation => withoutResponse(sentAt, releaseCall(token)),
  withdraw: (sentAt: number, request: string): Operation => withoutResponse(sentAt, withdrawCall(request)),
  forceRelease: (sentAt: number, token: number): Operation => withoutResponse(sentAt, forceCall(token)),
};

/** An Acquire that is granted `token`. In all builders, `at` is the revision of the response. */
export function granted(when: When, request: string, token: number, at = token): Operation {
  return acquired(when, request, at, { type: 'granted', lease: lease(token, request) });
}

/** An Acquire that finds the domain held by the lease `token` of `other`. */
export function held(when: When, request: string, token: number, other: string, at: number): Operation {
  return acquired(when, request, at, notGranted('held', lease(token, other)));
}

/** An Acquire during the grant freeze at the start of an incarnation. */
export function recovering(when: When, request: string, at: number): Operation {
  return acquired(when, request, at, notGranted('recovering'));
}

/** An Acquire whose request has already ended. */
export function acquireEnded(when: When, request: string, end: EndedView, at: number): Operation {
  return acquired(when, request, at, { type: 'ended', ended: end });
}

/** A Renew. Without `end`, the lease is live. */
export function renewed(when: When, token: number, at: number, end?: EndedView): Operation {
  const call: CheckedCall = { type: 'renew', leases: [{ domain: DOMAIN, token: rev(token) }] };
  return completed(when, call, at, { type: 'renew', results: [stateOf(end)] });
}

/** A Verify. Without `end`, the lease is live. */
export function verified(when: When, token: number, at: number, end?: EndedView): Operation {
  const call: CheckedCall = {
    type: 'verify',
    lease: { domain: DOMAIN, token: rev(token) },
    freshness: 'linearizable',
  };
  return completed(when, call, at, { type: 'verify', outcome: stateOf(end) });
}

/** A Release. Without `end`, the response says that this call or an earlier copy released the lease. */
export function released(when: When, token: number, at: number, end?: EndedView): Operation {
  return completed(when, releaseCall(token), at, { type: 'release', released: end === undefined, ended: end });
}

export function withdrawn(when: When, request: string, at: number): Operation {
  return completed(when, withdrawCall(request), at, { type: 'withdraw' });
}

/** A ForceRelease that ended the lease. With `current`, it ended nothing and reports that token as the live one. */
export function forced(when: When, token: number, at: number, current?: number): Operation {
  const currentToken = current === undefined ? ZERO_REVISION : rev(current);
  return completed(when, forceCall(token), at, { type: 'forceRelease', released: current === undefined, currentToken });
}

/** A Get. If `live` is undefined, the domain is free. */
export function got(
  when: When,
  live: LeaseView | undefined,
  at: number,
  freshness: 'linearizable' | 'local' = 'linearizable',
): Operation {
  const call: CheckedCall = { type: 'get', domain: DOMAIN, freshness };
  return completed(when, call, at, domainAnswer(DOMAIN, live));
}

/** The same operation, but rejected without any effect. */
export function rejected(operation: Operation): Operation {
  return { ...operation, outcome: { type: 'not-done' } };
}

function acquired(when: When, request: string, at: number, outcome: AcquireOutcome): Operation {
  return completed(when, acquireCall(request), at, { type: 'acquire', requestId: request as RequestId, outcome });
}

function completed([invokedAt, returnedAt]: When, call: CheckedCall, at: number, answer: Answer): Operation {
  return { client: 'c', call, invokedAt, returnedAt, outcome: { type: 'answer', answer, revision: rev(at) } };
}

function withoutResponse(invokedAt: number, call: CheckedCall): Operation {
  return { client: 'c', call, invokedAt, returnedAt: undefined, outcome: { type: 'unknown' } };
}

function stateOf(end: EndedView | undefined): LeaseState {
  return end === undefined ? { type: 'live', ttlMs: TTL_MS } : { type: 'ended', ended: end };
}

function acquireCall(request: string): CheckedCall {
  const { domain, holder, metadata, ttlMs } = lease(1, request);
  const requestId = request as RequestId;
  return { type: 'acquire', domain, requestId, holder, ttlMs, metadata, ...PLAIN, seenRevision: ZERO_REVISION };
}

function releaseCall(token: number): CheckedCall {
  return { type: 'release', lease: { domain: DOMAIN, token: rev(token) } };
}

function withdrawCall(request: string): CheckedCall {
  return { type: 'withdraw', domain: DOMAIN, requestId: request as RequestId };
}

function forceCall(token: number): CheckedCall {
  return { type: 'forceRelease', domain: DOMAIN, token: rev(token), note: 'note' };
}
