/** Checks mutual exclusion between lease holders in true time. */
import type { LeaseRef } from '../../../../src/base/api.js';
import type { AttemptObserver, Attempt, RepliedAttempt } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Report } from '../observation.js';

/** Tolerance for floating-point rounding, in true milliseconds. */
const ROUNDING_MS = 0.01;

/** A grant freeze of this many TTLs outlasts a lease, even with clock drift. */
export const FREEZE_TTLS = 1.02;

/** True milliseconds after a deadline at which clients are polled for claims: once for no slack, once for slack. */
const POLL_AFTER_MS = [2, 30] as const;

/**
 * Returns how long a holder may rely on a lease, in milliseconds of its own clock. The time counts from just before it
 * sent the successful call. It is the TTL less 1% for clock drift and less the client library's safety margin.
 */
export function safeHoldMs(ttlMs: number): number {
  return ttlMs * 0.99 - Math.max(50, ttlMs * 0.02);
}

/** The interval in which one client may act as the holder of one lease. All times are true time. */
interface Hold {
  /** The domain and the token that Renew and Release name. For a reader, they are those of its share. */
  readonly domain: string;
  readonly token: number;
  /** What the holder presents to the resource. */
  readonly presented: LeaseRef;
  readonly client: string;
  ttlMs: number;
  /** When the response arrived. */
  from: number;
  /** The safe deadline. */
  until: number;
  /** When the holder gave the lease up or learned that it had ended, or when its crash grace ended it. */
  endedAt: number;
  /** When an operator sent a force release. From then on the lease may end without the holder's knowledge. */
  forced: number;
}

/** A client's statement that it holds a lease at time `at`. */
export interface Claim {
  readonly client: string;
  readonly incarnation: string;
  readonly domain: string;
  readonly token: number;
  readonly at: number;
  /** How far the client's clock readings may lag, in milliseconds. Uptime advances in steps after a suspend. */
  readonly slackMs: number;
}

/**
 * Works out which client may act as holder under the five rules in `lease.proto`, and reports:
 *
 * - OVERLAP: a domain has two holders at once, within one incarnation or across a grant freeze. Only readers with one
 *   token may overlap.
 * - EARLY: a lease expired before its holder's safe deadline.
 * - DEADLINE: a client claims a lease that it no longer holds under those rules.
 *
 * The checks are sound as long as every clock stays within the drift bound of docs/guarantees.md.
 */
export class HolderChecker implements AttemptObserver {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** The most recent holds by incarnation and presented domain, newest last. */
  readonly #holds = new Map<string, Hold[]>();
  readonly #endedAt = new Map<string, number>();
  readonly #forced = new Map<string, number>();
  readonly #withdrawn = new Map<string, number>();
  readonly #expired = new Map<string, number>();
  readonly #ids = new Map<string, Hold>();
  /** By share: what its reader presents. */
  readonly #presented = new Map<string, LeaseRef>();
  /** By incarnation: the holds of earlier incarnations that its grant freeze must outlast. */
  readonly #outlasted = new Map<string, readonly Hold[]>();
  readonly #pollAt: (at: number) => void;

  /** `pollAt` schedules a poll of all clients for their claims, which exposes a claim past its deadline. */
  constructor(report: Report, coverage: Coverage, pollAt: (at: number) => void = () => undefined) {
    this.#report = report;
    this.#coverage = coverage;
    this.#pollAt = pollAt;
  }

  /**
   * Records a new incarnation that freezes grants for `freezeMs`. An earlier lease whose TTL the freeze covers must not
   * overlap any lease of the new incarnation.
   */
  incarnationStarted(incarnation: string, freezeMs: number): void {
    const earlier = [...this.#holds.values()].flat();
    this.#outlasted.set(
      incarnation,
      earlier.filter(({ ttlMs }) => FREEZE_TTLS * ttlMs <= freezeMs),
    );
  }

  sent({ call, sentAt }: Attempt): void {
    switch (call.type) {
      case 'release':
        this.#end(this.#endedAt, call.lease.domain, call.lease.token, sentAt);
        return;
      case 'withdraw': {
        this.#withdrawn.set(call.requestId, Math.min(sentAt, this.#withdrawn.get(call.requestId) ?? Infinity));
        const hold = this.#ids.get(call.requestId);
        if (hold !== undefined) this.#end(this.#endedAt, hold.domain, hold.token, sentAt);
        return;
      }
      case 'forceRelease':
        this.#end(this.#forced, call.domain, call.token, sentAt);
        return;
      case 'acquire':
      case 'renew':
      case 'verify':
      case 'get':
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
        return;
    }
  }

  replied(attempt: RepliedAttempt): void {
    const { call, reply } = attempt;
    if (reply.type !== 'answer' || reply.header === undefined) return;
    const { answer, header } = reply;
    if (call.type === 'acquire' && answer.type === 'acquire' && answer.outcome.type === 'granted') {
      const { lease } = answer.outcome;
      if (lease.share !== undefined) this.#presented.set(`${lease.share.domain} ${lease.share.token}`, lease);
      this.#confirmed(attempt, header.incarnation, lease.share ?? lease, lease.ttlMs, call.requestId);
    }
    if (call.type === 'renew' && answer.type === 'renew') {
      for (const [at, { domain, token }] of call.leases.entries()) {
        const result = answer.results[at];
        if (result?.type === 'live') this.#confirmed(attempt, header.incarnation, { domain, token }, result.ttlMs, '');
        else if (result?.type === 'ended') this.#end(this.#endedAt, domain, token, attempt.receivedAt);
      }
    }
  }

  /** Records that a lease's crash grace ends it, and with it the holder's safe period. `lifelines.ts` checks why. */
  crashed(domain: string, token: number, at: number): void {
    this.#end(this.#endedAt, domain, token, at);
  }

  /** Records that a member applied a lease's expiry. Only the first member to apply it counts. */
  expired(domain: string, token: number, at: number): void {
    const key = `${domain} ${token}`;
    if (this.#expired.has(key)) return;
    this.#expired.set(key, at);
    for (const hold of this.#holdsOf(domain, token)) {
      if (at < hold.until - ROUNDING_MS && at < hold.endedAt) this.#early(hold, at);
    }
  }

  /** Checks a client's claim to hold a lease. */
  claimed({ client, incarnation, domain, token, at, slackMs }: Claim): void {
    this.#coverage.count('claim judged');
    const holds = this.#holds.get(`${incarnation} ${domain}`) ?? [];
    // A claim does not tell the shares of one client apart.
    const own = holds.filter((hold) => hold.presented.token === token && (!isShare(hold) || hold.client === client));
    if (own.length === 0) {
      this.#violation('DEADLINE', at, `${client} claims ${domain} ${token}, which was never granted to it`);
      return;
    }
    const until = Math.max(...own.map((hold) => hold.until));
    if (at > until + slackMs + ROUNDING_MS) {
      const text = `${client} claims ${domain} ${token}; its safe deadline was ${until.toFixed(2)}`;
      this.#violation('DEADLINE', at, text);
    }
    if (own.some(({ forced }) => forced <= at)) return;
    for (const other of holds) {
      if (other.presented.token === token || other.from > at || at >= endOf(other)) continue;
      this.#violation('OVERLAP', at, `${client} claims ${domain} ${token}, which ${textOf(other)} holds`);
    }
  }

  /** Whether the client may act as holder at `at` and no release of its lease has been requested. */
  holds(incarnation: string, domain: string, token: number, at: number): boolean {
    const holds = this.#holds.get(`${incarnation} ${domain}`) ?? [];
    return holds.some((hold) => hold.presented.token === token && hold.from <= at && at < endOf(hold));
  }

  #confirmed(
    { client, rate, sentAt, receivedAt }: RepliedAttempt,
    incarnation: string,
    { domain, token }: LeaseRef,
    ttlMs: number,
    requestId: string,
  ): void {
    const until = sentAt + safeHoldMs(ttlMs) / rate;
    const presented = this.#presented.get(`${domain} ${token}`) ?? { domain, token };
    const key = `${incarnation} ${presented.domain}`;
    let holds = this.#holds.get(key);
    if (holds === undefined) this.#holds.set(key, (holds = []));
    let hold = holds.find((each) => each.domain === domain && each.token === token);
    const acquired = requestId !== '';
    if (receivedAt >= until || (!acquired && (hold === undefined || receivedAt >= hold.until))) {
      this.#coverage.count(acquired ? 'grant answered after its deadline' : 'renewal answered after deadline');
      return;
    }
    if (hold === undefined) {
      const endedAt = Math.min(
        this.#endedAt.get(`${domain} ${token}`) ?? Infinity,
        this.#withdrawn.get(requestId) ?? Infinity,
      );
      const forced = Math.min(
        this.#forced.get(`${domain} ${token}`) ?? Infinity,
        this.#forced.get(`${presented.domain} ${presented.token}`) ?? Infinity,
      );
      hold = { domain, token, presented, client, ttlMs, from: receivedAt, until, endedAt, forced };
      holds.push(hold);
      for (const afterMs of POLL_AFTER_MS) this.#pollAt(until + afterMs);
    } else if (until <= hold.until) return;
    else {
      // A grant that is returned again after the deadline has been reconfirmed. The hold resumes after a gap.
      if (receivedAt >= hold.until) hold.from = receivedAt;
      hold.until = until;
      for (const afterMs of POLL_AFTER_MS) this.#pollAt(until + afterMs);
    }
    if (acquired) this.#ids.set(requestId, hold);
    const expiredAt = this.#expired.get(`${domain} ${token}`);
    if (expiredAt !== undefined && expiredAt < until - ROUNDING_MS && receivedAt < hold.endedAt)
      this.#early(hold, expiredAt);
    const outlasted =
      this.#outlasted.get(incarnation)?.filter((other) => other.presented.domain === presented.domain) ?? [];
    for (const other of [...holds, ...outlasted]) {
      if (mayOverlap(hold, other) || Math.max(hold.from, other.from) >= Math.min(endOf(hold), endOf(other))) continue;
      this.#violation('OVERLAP', receivedAt, `${presented.domain} is held by ${textOf(hold)} and by ${textOf(other)}`);
    }
    // Only holds past their deadline are dropped, because they cannot overlap a later one. Many holds can be open at
    // once, since an operator may end leases faster than their holders find out.
    while (holds.length > 8 && (holds[0]?.until ?? Infinity) < receivedAt) holds.shift();
  }

  #end(ends: Map<string, number>, domain: string, token: number, at: number): void {
    const key = `${domain} ${token}`;
    const first = Math.min(at, ends.get(key) ?? Infinity);
    ends.set(key, first);
    for (const hold of this.#holdsOf(domain, token, ends === this.#forced)) {
      if (ends === this.#forced) hold.forced = Math.min(hold.forced, at);
      else hold.endedAt = Math.min(hold.endedAt, at);
    }
  }

  /** Yields the holds of this lease in every incarnation. `withReaders` adds the readers that present it. */
  *#holdsOf(domain: string, token: number, withReaders = false): Generator<Hold> {
    const matches = (ref: Hold | LeaseRef): boolean => ref.domain === domain && ref.token === token;
    for (const holds of this.#holds.values()) {
      for (const hold of holds) if (matches(hold) || (withReaders && matches(hold.presented))) yield hold;
    }
  }

  #early(hold: Hold, at: number): void {
    this.#violation('EARLY', at, `${hold.domain} ${hold.token} expired before the safe deadline of ${textOf(hold)}`);
  }

  #violation(code: string, at: number, text: string): void {
    this.#report({ code, text: `${at.toFixed(2)}: ${text}` });
  }
}

function isShare({ domain, presented }: Hold): boolean {
  return domain !== presented.domain;
}

function mayOverlap(left: Hold, right: Hold): boolean {
  return left === right || (isShare(left) && isShare(right) && left.presented.token === right.presented.token);
}

function endOf({ until, endedAt, forced }: Hold): number {
  return Math.min(until, endedAt, forced);
}

function textOf({ presented: { token }, client, from, until }: Hold): string {
  return `${client} (token ${token}, safe from ${from.toFixed(2)} to ${until.toFixed(2)})`;
}
