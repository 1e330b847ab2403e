import type { Coverage } from '../coverage.js';
import type { Attempt, AttemptObserver, RepliedAttempt } from './attempts.js';

/** Counts the clients' calls and replies for the coverage report. */
export class ClientPaths implements AttemptObserver {
  readonly #coverage: Coverage;
  readonly #requests = new Map<string, { granted: boolean }>();
  readonly #released = new Set<string>();
  /** The tokens of the grants that clients have received. */
  readonly #grants = new Set<number>();

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  /** The number of distinct tokens that clients have been granted. */
  get grants(): number {
    return this.#grants.size;
  }

  sent({ call }: Attempt): void {
    switch (call.type) {
      case 'acquire':
        if (this.#requests.has(call.requestId)) this.#coverage.count('acquire repeated');
        else this.#requests.set(call.requestId, { granted: false });
        if (call.seenRevision === 0) this.#coverage.count('acquire without seen_revision');
        return;
      case 'release': {
        const key = `${call.lease.domain} ${call.lease.token}`;
        this.#coverage.count(this.#released.has(key) ? 'release repeated' : 'release');
        this.#released.add(key);
        return;
      }
      case 'withdraw':
        this.#coverage.count(
          this.#requests.get(call.requestId)?.granted === true ? 'withdrawn while granted' : 'withdraw',
        );
        return;
      case 'forceRelease':
        this.#coverage.count('force release asked');
        return;
      case 'transferLeadership':
        this.#coverage.count('leadership transfer asked');
        return;
      case 'changeMembers':
        this.#coverage.count('change of members asked');
        return;
      case 'changeLimits':
        this.#coverage.count('change of limits asked');
        return;
      case 'renew':
        if (call.leases.length > 1) this.#coverage.count('renewal of many leases');
        return;
      case 'verify':
      case 'get':
        this.#coverage.count(`${call.type} ${call.freshness}`);
        return;
      case 'list':
      case 'changeSemaphore':
      case 'listSemaphores':
      case 'changeSchedule':
      case 'listSchedules':
      case 'lifeline':
      case 'getStatus':
      case 'getHistory':
      case 'getStateHash':
        return;
    }
  }

  replied({ call, reply }: RepliedAttempt): void {
    switch (reply.type) {
      case 'answer':
        if (reply.header?.paceMs !== undefined) this.#coverage.count('told a pace');
        this.#countResponse(call, reply.answer);
        return;
      case 'failure':
        this.#coverage.count(
          reply.failure.reason === 'REQUEST_TOO_OLD' ? 'request too old' : `call failed ${reply.failure.reason}`,
        );
        return;
      case 'noResponse':
        this.#coverage.count(reply.reached ? 'call unanswered' : 'call never left');
        return;
      case 'unexpected':
        return;
    }
  }

  #countResponse(
    call: Attempt['call'],
    response: Extract<RepliedAttempt['reply'], { type: 'answer' }>['answer'],
  ): void {
    if (call.type === 'acquire' && response.type === 'acquire') {
      const { outcome } = response;
      if (outcome.type === 'granted') {
        const { token } = outcome.lease.share ?? outcome.lease;
        if (this.#grants.has(token)) this.#coverage.count('acquire granted again');
        else this.#coverage.count('acquire granted');
        this.#grants.add(token);
        const known = this.#requests.get(call.requestId);
        if (known !== undefined) known.granted = true;
      } else this.#coverage.count(`acquire ${outcome.type === 'notGranted' ? outcome.reason : outcome.type}`);
    }
    if (response.type === 'renew') {
      for (const { type } of response.results) this.#coverage.count(`renewal ${type}`);
    }
    if (response.type === 'forceRelease' && response.released) this.#coverage.count('force release');
  }
}
