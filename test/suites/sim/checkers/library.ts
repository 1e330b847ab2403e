/** Checks the client library's handling of each acquire request. */
import type { AcquireAnswer } from '../../../../src/base/api.js';
import type { Attempt, AttemptObserver, RepliedAttempt } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Report } from '../observation.js';

/** One request id of a client. */
interface Request {
  readonly process: string;
  readonly client: string;
  readonly domain: string;
  /** A copy of the request may have reached a log, and the client has not learned the outcome. */
  unknown: boolean;
  /**
   * A final response arrived, so every later copy gets the same response. "Held by another client" and "queued" are
   * not final.
   */
  settled: boolean;
  withdrawn: boolean;
}

/**
 * Reports:
 *
 * - SEEN: an acquire carries no seen revision. Without it, a very late copy could take effect a second time.
 * - ORPHAN: a request with an unknown outcome was not withdrawn. Other clients could then wait for a lease that no
 *   client knows it holds. A killed process is exempt.
 */
export class LibraryChecker implements AttemptObserver {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #usesLibrary: (client: string) => boolean;
  readonly #requests = new Map<string, Request>();
  readonly #killed = new Set<string>();

  /** `usesLibrary` tells whether a client uses the library. The others send raw requests and are not checked. */
  constructor(report: Report, coverage: Coverage, usesLibrary: (client: string) => boolean) {
    this.#report = report;
    this.#coverage = coverage;
    this.#usesLibrary = usesLibrary;
  }

  sent({ client, process, call, sentAt }: Attempt): void {
    if (call.type === 'withdraw') {
      const request = this.#requests.get(call.requestId);
      if (request !== undefined) request.withdrawn = true;
      return;
    }
    if (call.type !== 'acquire' || !this.#usesLibrary(client)) return;
    const { requestId, domain, seenRevision } = call;
    if (seenRevision === 0) {
      const text = `${sentAt.toFixed(2)}: ${client} sent an acquire for ${domain} without a seen revision`;
      this.#report({ code: 'SEEN', text });
    }
    if (this.#requests.has(requestId)) return;
    this.#requests.set(requestId, { process, client, domain, unknown: false, settled: false, withdrawn: false });
  }

  replied({ call, reply }: RepliedAttempt): void {
    const request = call.type === 'acquire' ? this.#requests.get(call.requestId) : undefined;
    if (request === undefined) return;
    switch (reply.type) {
      case 'answer':
        if (reply.answer.type === 'acquire') recordOutcome(request, reply.answer.outcome);
        return;
      case 'failure':
        request.unknown ||= reply.failure.outcome === 'unknown';
        return;
      case 'noResponse':
        request.unknown ||= reply.reached;
        return;
      case 'unexpected':
        request.unknown = true;
    }
  }

  dropped({ call }: Attempt, reached: boolean): void {
    const request = call.type === 'acquire' ? this.#requests.get(call.requestId) : undefined;
    if (request !== undefined) request.unknown ||= reached;
  }

  killed(process: string): void {
    this.#killed.add(process);
  }

  /** Runs after the clients have stopped. By then every request with an unknown outcome must have been withdrawn. */
  finish(): void {
    for (const [id, { process, client, domain, unknown, settled, withdrawn }] of this.#requests) {
      if (!unknown || settled) continue;
      if (withdrawn) this.#coverage.count('request of unknown outcome withdrawn');
      else if (!this.#killed.has(process)) {
        this.#report({
          code: 'ORPHAN',
          text: `${client} did not withdraw ${id} for ${domain}, whose outcome is unknown`,
        });
      }
    }
  }
}

function recordOutcome(request: Request, outcome: AcquireAnswer['outcome']): void {
  switch (outcome.type) {
    case 'queued':
      request.unknown = true;
      return;
    case 'notGranted':
      request.settled ||= outcome.reason === 'wait_over';
      return;
    case 'granted':
    case 'ended':
      request.settled = true;
  }
}
