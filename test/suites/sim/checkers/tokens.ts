/** Checks the order and uniqueness of fencing tokens. */
import type { LeaseRef } from '../../../../src/base/api.js';
import type { Attempt, AttemptObserver, RepliedAttempt } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Report } from '../observation.js';

/** A grant that a client received. */
interface ReceivedGrant {
  readonly token: number;
  readonly at: number;
  readonly incarnation: string;
}

/** The state of one request id. */
interface Request {
  /** It was sent without a seen revision, so it is deduplicated only while the finished-request table keeps it. */
  withoutRevision: boolean;
  readonly grants: Map<string, number>;
  /** The revision in the response to its withdrawal, by incarnation. */
  readonly withdrawn: Map<string, number>;
}

/**
 * Reports:
 *
 * - TOKEN: a later grant of a domain has a lower token, or the resource rejects a valid holder.
 * - LOWER: a token is not above the revision that its client had seen. For a reader, that is its share's token.
 * - SHARED: two requests got the same (domain, token), and they are not both readers.
 * - ONCE: one request got two tokens within an incarnation, or got a token after its withdrawal.
 * - REVIVED: a lease is reported live after it was reported ended.
 * - CODEC, INTERNAL: a response does not match its call, or reports an internal error.
 */
export class TokenChecker implements AttemptObserver {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #isRaw: (client: string) => boolean;
  /** The grants that clients received, by domain, in ascending token order. */
  readonly #received = new Map<string, ReceivedGrant[]>();
  readonly #owners = new Map<string, string>();
  readonly #requests = new Map<string, Request>();
  /** When a client first learned that each lease had ended. */
  readonly #endedAt = new Map<string, number>();
  /** Incarnations whose base is behind an earlier token. Token order is not guaranteed across their start. */
  readonly #behind = new Set<string>();

  /** `isRaw` tells whether a client sends raw requests. A library user gets exactly-once whatever the library sends. */
  constructor(report: Report, coverage: Coverage, isRaw: (client: string) => boolean) {
    this.#isRaw = isRaw;
    this.#report = report;
    this.#coverage = coverage;
  }

  /** Records a new incarnation. `ahead` is true if its base is above every token issued under the cluster's name. */
  incarnationStarted(incarnation: string, ahead: boolean): void {
    if (!ahead) this.#behind.add(incarnation);
  }

  sent({ call, client }: Attempt): void {
    if (call.type === 'acquire' && call.seenRevision === 0 && this.#isRaw(client))
      this.#request(call.requestId).withoutRevision = true;
  }

  replied(attempt: RepliedAttempt): void {
    const { call, reply, receivedAt, sentAt } = attempt;
    if (reply.type === 'unexpected')
      this.#violation('CODEC', receivedAt, `${attempt.node} sent an unexpected response to ${call.type}: ${reply.why}`);
    if (reply.type === 'failure' && reply.failure.reason === 'INTERNAL') {
      this.#violation('INTERNAL', receivedAt, `${attempt.node} failed a ${call.type} call: ${reply.failure.message}`);
    }
    if (reply.type !== 'answer') return;
    const { answer, header } = reply;
    if (answer.type !== call.type) {
      this.#violation('CODEC', receivedAt, `${attempt.node} responded to ${call.type} with ${answer.type}`);
      return;
    }
    if (header === undefined) return;
    const { incarnation } = header;
    if (call.type === 'acquire' && answer.type === 'acquire') {
      if (answer.requestId !== call.requestId) {
        this.#violation('CODEC', receivedAt, `the response to ${call.requestId} names request ${answer.requestId}`);
      }
      if (answer.outcome.type === 'granted') {
        const presented = answer.outcome.lease;
        const lease = presented.share ?? presented;
        if (call.shared) this.#checkOwner(presented.domain, presented.token, 'readers', receivedAt);
        this.granted(incarnation, lease.domain, lease.token, call.requestId, receivedAt);
        if (lease.token <= call.seenRevision)
          this.#violation(
            'LOWER',
            receivedAt,
            `token ${lease.token} went to a client that had seen ${call.seenRevision}`,
          );
        this.#checkOrder(incarnation, presented, sentAt, receivedAt);
        this.#checkLive(lease, sentAt, receivedAt);
      } else if (answer.outcome.type === 'ended' && answer.outcome.ended.lease !== undefined) {
        this.#recordEnded(answer.outcome.ended.lease, receivedAt);
      }
    }
    if (call.type === 'renew' && answer.type === 'renew') {
      for (const [at, ref] of call.leases.entries()) {
        const state = answer.results[at];
        if (state?.type === 'live') this.#checkLive(ref, sentAt, receivedAt);
        else if (state !== undefined) this.#recordEnded(ref, receivedAt);
      }
    }
    if (call.type === 'release') this.#recordEnded(call.lease, receivedAt);
    if (call.type === 'withdraw') {
      const { withdrawn } = this.#request(call.requestId);
      const before = withdrawn.get(incarnation) ?? 0;
      // The first response gives the tightest bound, because a later one shows a higher revision.
      if (before === 0) withdrawn.set(incarnation, header.revision);
    }
  }

  /** Checks a grant that was seen in a response or in a member's state. */
  granted(incarnation: string, domain: string, token: number, requestId: string, at: number): void {
    this.#checkOwner(domain, token, requestId, at);
    const request = this.#request(requestId);
    const known = request.grants.get(incarnation);
    if (request.withoutRevision) {
      if (known !== undefined && known !== token) this.#coverage.count('id without seen_revision granted again');
    } else {
      if (known !== undefined && known !== token) {
        this.#violation('ONCE', at, `request ${requestId} was granted ${known} and ${token} of ${domain}`);
      }
      const withdrawn = request.withdrawn.get(incarnation);
      if (withdrawn !== undefined && token > withdrawn) {
        this.#violation(
          'ONCE',
          at,
          `request ${requestId}, withdrawn by revision ${withdrawn}, was granted ${token} of ${domain}`,
        );
      }
    }
    request.grants.set(incarnation, token);
  }

  /** Reports that the resource rejected a valid holder of a lease of the newest incarnation. */
  rejected(incarnation: string, domain: string, token: number, fence: number, at: number): void {
    if (this.#behind.size > 0) {
      this.#coverage.count('token fell behind an older history');
      return;
    }
    const text = `the resource rejected token ${token} of ${domain}, held in ${incarnation}; its fence is ${fence}`;
    this.#violation('TOKEN', at, text);
  }

  #checkOwner(domain: string, token: number, owner: string, at: number): void {
    const known = this.#owners.get(`${domain} ${token}`) ?? owner;
    if (known !== owner) this.#violation('SHARED', at, `${domain} ${token} was granted to ${known} and to ${owner}`);
    this.#owners.set(`${domain} ${token}`, owner);
  }

  #checkOrder(incarnation: string, { domain, token }: LeaseRef, sentAt: number, at: number): void {
    let told = this.#received.get(domain);
    if (told === undefined) this.#received.set(domain, (told = []));
    for (let position = told.length - 1; position >= 0; position--) {
      const before = told[position];
      if (before === undefined || before.token <= token) break;
      if (before.at >= sentAt) continue;
      if (before.incarnation !== incarnation && this.#behind.size > 0) {
        this.#coverage.count('token fell behind an older history');
      } else
        this.#violation('TOKEN', at, `${domain} was granted token ${token} after a client received ${before.token}`);
      break;
    }
    const last = told.at(-1);
    if (last === undefined || last.token < token) told.push({ token, at, incarnation });
  }

  #checkLive(ref: LeaseRef, sentAt: number, at: number): void {
    const endedAt = this.#endedAt.get(key(ref));
    if (endedAt !== undefined && endedAt < sentAt) {
      this.#violation(
        'REVIVED',
        at,
        `${ref.domain} ${ref.token} is live although it was reported as ended at ${endedAt.toFixed(2)}`,
      );
    }
  }

  #recordEnded(ref: LeaseRef, at: number): void {
    this.#endedAt.set(key(ref), Math.min(at, this.#endedAt.get(key(ref)) ?? Infinity));
  }

  #request(id: string): Request {
    let request = this.#requests.get(id);
    if (request === undefined) {
      request = { withoutRevision: false, grants: new Map(), withdrawn: new Map() };
      this.#requests.set(id, request);
    }
    return request;
  }

  #violation(code: string, at: number, text: string): void {
    this.#report({ code, text: `${at.toFixed(2)}: ${text}` });
  }
}

function key({ domain, token }: LeaseRef): string {
  return `${domain} ${token}`;
}
