/**
 * Reconstructs the tenures of one domain from its operations. They are sorted by token, which is the order of their
 * grants. Each has the earliest times at which it can have begun and ended. This step also finds the contradictions
 * that do not depend on time.
 *
 * A grant that appears in no response and not in the log is left out, because no response needs it as an explanation.
 */
import type { AcquireCall, EndReason, LeaseView, Metadata } from '../../../src/base/api.js';
import type { RequestId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { safeDeadline } from '../../suites/scenario/harness/lease-oracle.js';
import { describe } from './describe.js';
import { type End, tokenOf, type Observation } from './observation.js';
import type { LogFacts } from './operations.js';

/** The known facts about one request id. */
export interface Request {
  readonly id: RequestId;
  /** Its Acquire calls, except those with the outcome `not-done`. They may differ in their metadata. */
  readonly requested: AcquireCall[];
  /** The token that it was granted. Undefined if no grant is known. */
  token: Revision | undefined;
  /** The earliest time at which one of its calls can have caused a grant. Infinity if none can. */
  grantFrom: number;
  /** The earliest time at which a Withdraw of it can have taken effect. */
  withdrawFrom: number;
}

/** One lease from grant to end. */
export interface Tenure {
  readonly token: Revision;
  /** The request that was granted the lease, or all candidates if the responses leave that open. */
  readonly requests: readonly Request[];
  /** The earliest time at which an expiry, release or force-release can end it. A Withdraw may end it earlier. */
  readonly endFrom: number;
  /** False when a Withdraw cannot have ended it. */
  readonly withdrawable: boolean;
}

/** The facts about one domain that do not depend on the order of its operations. */
export interface DomainFacts {
  readonly tenures: readonly Tenure[];
  readonly requests: ReadonlyMap<RequestId, Request>;
  /** The operations that got a response. */
  readonly observed: readonly Observation[];
  readonly violations: readonly string[];
}

interface TenureDraft {
  readonly token: Revision;
  request: Request | undefined;
  view: LeaseView | undefined;
  ttlMs: number | undefined;
  end: End | undefined;
  /** The latest safe deadline of the holder. */
  safeUntil: number;
  releaseFrom: number;
  forceFrom: number;
  /** The number of ForceRelease calls that reported ending this lease. More than one is a violation. */
  forced: number;
}

/** The end reasons that prove that the lease existed. The others mean that the cluster has no record of it. */
const REAL_ENDS: ReadonlySet<EndReason> = new Set(['expired', 'released', 'withdrawn', 'force_released']);

/** Collects the facts from the operations of one domain. */
export function collectFacts(operations: readonly Observation[], log: LogFacts | undefined): DomainFacts {
  const collector = new FactCollector();
  const observed = operations.filter(({ operation }) => operation.outcome.type === 'answer');
  for (const observation of operations) collector.requested(observation);
  for (const observation of observed) collector.observed(observation);
  if (log !== undefined) collector.log(log);
  for (const observation of operations) collector.mayEnd(observation);
  return { tenures: collector.tenures(log), requests: collector.requests, observed, violations: collector.violations };
}

class FactCollector {
  readonly requests = new Map<RequestId, Request>();
  readonly violations: string[] = [];
  readonly #drafts = new Map<Revision, TenureDraft>();

  /** Records a request, and the earliest times at which it can have been granted or withdrawn. */
  requested({ operation, grantedTo, waits }: Observation): void {
    const { call, invokedAt, outcome } = operation;
    if ((call.type !== 'acquire' && call.type !== 'withdraw') || outcome.type === 'not-done') return;
    const request = this.#request(call.requestId);
    if (call.type === 'withdraw') {
      request.withdrawFrom = Math.min(request.withdrawFrom, invokedAt);
      return;
    }
    request.requested.push(call);
    // A call that did not wait and returned no lease cannot have caused a grant.
    if (outcome.type === 'unknown' || grantedTo !== undefined || waits === true) {
      request.grantFrom = Math.min(request.grantFrom, invokedAt);
    }
  }

  observed(observation: Observation): void {
    const { operation, current, view, ttlMs, endedToken, end, grantedTo, confirms, problem } = observation;
    if (problem !== undefined) {
      this.#report(`ANSWER: ${describe(operation)} ${problem}`);
      return;
    }
    if (current !== undefined && current > 0) {
      const draft = this.#draft(current);
      this.#ttl(draft, view?.ttlMs ?? ttlMs, observation);
      if (view !== undefined) this.#view(draft, view, observation);
      if (confirms === true) {
        const safeUntil = operation.safeUntil ?? safeDeadline(operation.invokedAt, draft.ttlMs ?? 0);
        draft.safeUntil = Math.max(draft.safeUntil, safeUntil);
      }
      if (grantedTo !== undefined && endedToken === undefined) this.#bind(draft, this.#request(grantedTo));
    }
    if (endedToken === undefined || end === undefined || !(REAL_ENDS.has(end.reason) || grantedTo !== undefined))
      return;
    const draft = this.#draft(endedToken);
    if (grantedTo !== undefined) this.#bind(draft, this.#request(grantedTo));
    if (REAL_ENDS.has(end.reason)) this.#end(draft, end, observation);
    if (operation.call.type === 'forceRelease') draft.forced++;
  }

  /** Records the earliest time at which a call can have ended a lease. */
  mayEnd({ operation, endedToken, end }: Observation): void {
    const { call, invokedAt, outcome } = operation;
    if (outcome.type === 'not-done') return;
    const token = tokenOf(call);
    const draft = token === undefined ? undefined : this.#drafts.get(token);
    if (draft === undefined) return;
    const unknown = outcome.type === 'unknown';
    if (call.type === 'release') {
      // An earlier attempt of the same call may have released the lease, with the reason forgotten since.
      const can = unknown || end?.reason === 'released' || end?.reason === 'unspecified';
      if (can) draft.releaseFrom = Math.min(draft.releaseFrom, invokedAt);
    } else if (call.type === 'forceRelease') {
      if (endedToken !== undefined) draft.forceFrom = invokedAt;
      else if (unknown && draft.forced === 0) draft.forceFrom = Math.min(draft.forceFrom, invokedAt);
    }
  }

  log({ granted }: LogFacts): void {
    for (const [id, token] of granted) {
      const request = this.requests.get(id);
      if (request !== undefined) this.#bind(this.#draft(token), request);
    }
  }

  tenures(log: LogFacts | undefined): Tenure[] {
    const drafts = [...this.#drafts.values()].sort((left, right) => left.token - right.token);
    // With the log, no request is undecided: a request that is not in the log was never granted.
    const open =
      log === undefined
        ? [...this.requests.values()].filter(({ token, grantFrom }) => token === undefined && grantFrom < Infinity)
        : [];
    return drafts.map((draft) => this.#tenure(draft, open));
  }

  #tenure(draft: TenureDraft, open: readonly Request[]): Tenure {
    const { token, request, end, forced, safeUntil, releaseFrom, forceFrom } = draft;
    const requests = request === undefined ? open.filter((each) => fits(draft, each)) : [request];
    if (requests.length === 0) this.#report(`PHANTOM: token ${token} was granted, but no request matches it`);
    if (request?.grantFrom === Infinity) {
      this.#report(`PHANTOM: token ${token} was granted to ${request.id}, but none of its calls can have caused that`);
    }
    if (request !== undefined && request.requested.length > 0 && !fits(draft, request)) {
      this.#report(`LEASE: the lease with token ${token} does not match request ${request.id}`);
    }
    if (forced > 1) this.#report(`LEASE: token ${token} was force-released ${forced} times`);
    const from: Partial<Record<EndReason, number>> = {
      expired: safeUntil,
      released: releaseFrom,
      force_released: forceFrom,
    };
    return {
      token,
      requests,
      endFrom: end === undefined ? Math.min(safeUntil, releaseFrom, forceFrom) : (from[end.reason] ?? Infinity),
      withdrawable: end === undefined || end.reason === 'withdrawn',
    };
  }

  #request(id: RequestId): Request {
    let request = this.requests.get(id);
    if (request === undefined) {
      request = { id, requested: [], token: undefined, grantFrom: Infinity, withdrawFrom: Infinity };
      this.requests.set(id, request);
    }
    return request;
  }

  #draft(token: Revision): TenureDraft {
    let draft = this.#drafts.get(token);
    if (draft === undefined) {
      draft = {
        token,
        request: undefined,
        view: undefined,
        ttlMs: undefined,
        end: undefined,
        safeUntil: -Infinity,
        releaseFrom: Infinity,
        forceFrom: Infinity,
        forced: 0,
      };
      this.#drafts.set(token, draft);
    }
    return draft;
  }

  #bind(draft: TenureDraft, request: Request): void {
    if (draft.request !== undefined && draft.request !== request) {
      this.#report(`LEASE: token ${draft.token} was granted to ${draft.request.id} and to ${request.id}`);
    }
    if (request.token !== undefined && request.token !== draft.token) {
      this.#report(`ONCE: request ${request.id} was granted ${request.token} and ${draft.token}`);
    }
    draft.request = request;
    request.token = draft.token;
  }

  #view(draft: TenureDraft, view: LeaseView, observation: Observation): void {
    if (draft.view === undefined) draft.view = view;
    else if (!sameLease(draft.view, view)) {
      this.#report(`LEASE: token ${draft.token} had different lease fields before: ${describe(observation.operation)}`);
    }
  }

  #ttl(draft: TenureDraft, ttlMs: number | undefined, observation: Observation): void {
    if (ttlMs !== undefined && draft.ttlMs !== undefined && draft.ttlMs !== ttlMs) {
      this.#report(`LEASE: token ${draft.token} had a different TTL before: ${describe(observation.operation)}`);
    }
    draft.ttlMs ??= ttlMs;
  }

  #end(draft: TenureDraft, end: End, observation: Observation): void {
    const { end: known } = draft;
    if (known !== undefined && !sameEnd(known, end)) {
      this.#report(`LEASE: token ${draft.token} had a different end before: ${describe(observation.operation)}`);
    }
    draft.end = known?.by === undefined ? end : known;
  }

  #report(text: string): void {
    this.violations.push(text);
  }
}

/** Returns true if the lease's TTL, holder and metadata match one of the request's calls, as far as they are known. */
function fits({ view, ttlMs }: TenureDraft, { requested }: Request): boolean {
  return requested.some(
    (call) =>
      (ttlMs === undefined || ttlMs === call.ttlMs) &&
      (view === undefined || (view.holder === call.holder && sameMetadata(view.metadata, call.metadata))),
  );
}

function sameLease(left: LeaseView, right: LeaseView): boolean {
  return (
    left.holder === right.holder &&
    left.ttlMs === right.ttlMs &&
    left.grantedAtUnixMs === right.grantedAtUnixMs &&
    sameMetadata(left.metadata, right.metadata)
  );
}

function sameMetadata(left: Metadata, right: Metadata): boolean {
  return (
    left.length === right.length &&
    left.every(([key, value], index) => right[index]?.[0] === key && right[index][1] === value)
  );
}

/** Compares only the fields that both ends report. */
function sameEnd(left: End, right: End): boolean {
  if (left.reason !== right.reason) return false;
  return left.by === undefined || right.by === undefined || (left.by === right.by && left.note === right.note);
}
