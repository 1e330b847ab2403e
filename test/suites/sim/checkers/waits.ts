/** Checks the length of waits and cool-downs in true time. */
import { CLOCK_DRIFT } from '../../../../src/base/limits.js';
import type { Attempt, AttemptObserver, RepliedAttempt } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Report } from '../observation.js';

/** Tolerance for floating-point rounding, in true milliseconds. */
const ROUNDING_MS = 0.01;

interface Wait {
  readonly sentAt: number;
  /** The shortest `waitMs` of the request's calls. */
  shortestMs: number;
  /** The revision at which the client learned that the wait had ended, by incarnation. */
  readonly endedAt: Map<string, number>;
}

/**
 * Reports the following, allowing for 1% of clock drift:
 *
 * - WAIT: a wait times out early, or a request is granted after its wait ended.
 * - COOL: a domain is granted during the cool-down that follows an expiry.
 */
export class WaitChecker implements AttemptObserver {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #waits = new Map<string, Wait>();
  /** Each lease's cool-down, by incarnation, domain and token. `#closedUntil` has each domain's earliest reopening. */
  readonly #coolDowns = new Map<string, number>();
  readonly #closedUntil = new Map<string, number>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  sent({ call, sentAt }: Attempt): void {
    if (call.type !== 'acquire') return;
    const wait = this.#waits.get(call.requestId);
    if (wait === undefined) this.#waits.set(call.requestId, { sentAt, shortestMs: call.waitMs, endedAt: new Map() });
    else wait.shortestMs = Math.min(wait.shortestMs, call.waitMs);
  }

  replied({ call, reply, receivedAt }: RepliedAttempt): void {
    if (call.type !== 'acquire' || reply.type !== 'answer' || reply.answer.type !== 'acquire') return;
    const { outcome } = reply.answer;
    const wait = this.#waits.get(call.requestId);
    if (wait === undefined || reply.header === undefined) return;
    const { incarnation, revision } = reply.header;
    if (outcome.type === 'queued') this.#coverage.count('told to be queued');
    if (outcome.type === 'queued' && outcome.slackMs !== undefined) this.#coverage.count('told a slack');
    if (outcome.type === 'granted') {
      const endedAt = wait.endedAt.get(incarnation);
      // A request without a seen revision is deduplicated only while the finished-request table keeps it.
      if (endedAt !== undefined && (outcome.lease.share ?? outcome.lease).token > endedAt && call.seenRevision > 0) {
        this.#violation(
          'WAIT',
          receivedAt,
          `request ${call.requestId} is granted after its wait ended at revision ${endedAt}`,
        );
      }
      return;
    }
    const left = outcome.type === 'ended' && outcome.ended.reason === 'left_queue';
    const waitOver = outcome.type === 'notGranted' && outcome.reason === 'wait_over';
    if (!left && !waitOver) return;
    if (!wait.endedAt.has(incarnation)) wait.endedAt.set(incarnation, revision);
    this.#coverage.count(left ? 'told to have left the queue' : 'told that the wait is over');
    const waitedMs = receivedAt - wait.sentAt;
    if (waitOver && waitedMs < wait.shortestMs / (1 + CLOCK_DRIFT) - ROUNDING_MS) {
      this.#violation(
        'WAIT',
        receivedAt,
        `the wait of request ${call.requestId} timed out early, after ${waitedMs} ms`,
      );
    }
  }

  /** Checks a grant when the first member applies it. */
  granted(
    incarnation: string,
    { domain, token, coolDownMs }: { readonly domain: string; readonly token: number; readonly coolDownMs: number },
    at: number,
  ): void {
    const until = this.#closedUntil.get(`${incarnation} ${domain}`) ?? 0;
    if (at < until - ROUNDING_MS) {
      this.#violation('COOL', at, `${domain} is granted ${(until - at).toFixed(2)} ms before its cool-down ends`);
    }
    if (coolDownMs > 0) this.#coolDowns.set(`${incarnation} ${domain} ${token}`, coolDownMs);
  }

  /** Records an expiry when the first member applies it. */
  expired(incarnation: string, domain: string, token: number, at: number): void {
    const ms = this.#coolDowns.get(`${incarnation} ${domain} ${token}`);
    if (ms === undefined) return;
    this.#coverage.count('cool-down begun');
    this.#closedUntil.set(`${incarnation} ${domain}`, at + ms / (1 + CLOCK_DRIFT));
  }

  #violation(code: string, at: number, text: string): void {
    this.#report({ code, text: `${at.toFixed(2)}: ${text}` });
  }
}
