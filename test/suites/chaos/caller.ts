import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { AcquireCall, Answer, LeaseRef, LeaseView } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { nextInt } from '../../../src/base/random.js';
import { PLAIN } from '../../support/answers.js';
import { epochAt, SHARED_PREFIX } from './child-config.js';
import { now } from './clock.js';
import type { ClientCall } from './events.js';
import { type CallPorts, RecordedCalls } from './recorded-calls.js';

/** The number of domains that callers compete for in one epoch. */
const DOMAINS = 6;
/** Fewer domains make readers overlap. */
const SHARED_DOMAINS = 3;

/**
 * A client that makes plain gRPC calls to random nodes, without the client library. It retries under the same request
 * id and sometimes sends a call twice at once. Every call is recorded, so the history of its domains is complete.
 */
export class Caller {
  readonly #ports: CallPorts;
  readonly #calls: RecordedCalls;
  readonly #mixed: boolean;

  /** A `mixed` caller takes both shared and exclusive leases. */
  constructor(ports: CallPorts, modes: 'exclusive' | 'mixed') {
    this.#mixed = modes === 'mixed';
    this.#ports = ports;
    this.#calls = new RecordedCalls(ports);
  }

  /** Runs until the worker is stopped. */
  async run(): Promise<void> {
    while (!this.#ports.stopped()) {
      await this.#runTenure();
      await pause(this.#randomInt(10, 300));
    }
  }

  async #runTenure(): Promise<void> {
    const requestId = randomUUID() as RequestId;
    const [prefix, domains] = this.#mixed ? [SHARED_PREFIX, SHARED_DOMAINS] : ['called/', DOMAINS];
    const call: AcquireCall = {
      type: 'acquire',
      domain: `${prefix}${epochAt(now())}/${this.#randomInt(1, domains)}` as Domain,
      requestId,
      // Responses show a lease's holder but not its request id, so the checker needs a unique holder for each request.
      holder: `${this.#ports.name} ${requestId}`,
      ttlMs: this.#randomInt(3_000, 4_000),
      metadata: [],
      ...PLAIN,
      ...(this.#mixed && this.#randomInt(0, 2) > 0 && { shared: true }),
      seenRevision: this.#calls.seenRevision,
    };
    const { domain } = call;
    const grant = grantedLease(await this.#calls.sendWithRetries(call));
    if (grant === undefined) {
      // A reader with an unknown outcome could join unseen at any later time, and each one multiplies the search.
      if (call.shared) await this.#sendUntilResponse({ type: 'withdraw', domain, requestId });
      else if (this.#randomInt(0, 1) === 0) await this.#calls.send({ type: 'get', domain, freshness: 'linearizable' });
      else await this.#calls.sendWithRetries({ type: 'withdraw', domain, requestId });
      return;
    }
    const presented = { domain: grant.domain, token: grant.token };
    const lease = grant.share ?? presented;
    for (let steps = this.#randomInt(0, 8); steps > 0 && !this.#ports.stopped(); steps--) {
      // Short tenures let a domain change its mode often between two faults.
      await pause(this.#randomInt(20, this.#mixed ? 100 : 700));
      if (!(await this.#use(call, lease, presented))) return;
    }
    const end = this.#randomInt(0, 9);
    if (end < 8) await this.#calls.sendWithRetries({ type: 'release', lease });
    else if (end === 8) await this.#calls.sendWithRetries({ type: 'withdraw', domain, requestId });
    // Otherwise the lease is abandoned and expires.
    if (this.#randomInt(0, 2) === 0) await this.#calls.sendWithRetries(call);
  }

  async #sendUntilResponse(call: ClientCall): Promise<void> {
    while (!this.#ports.stopped()) if ((await this.#calls.sendWithRetries(call)) !== undefined) return;
  }

  /** Makes one random call about the lease. Returns false if the lease has ended. */
  async #use(call: AcquireCall, lease: LeaseRef, presented: LeaseRef): Promise<boolean> {
    switch (this.#randomInt(0, 5)) {
      case 0:
        await this.#calls.send({ type: 'get', domain: call.domain, freshness: 'linearizable' });
        return true;
      case 1:
        return mayBeLive(await this.#calls.send({ type: 'verify', lease: presented, freshness: 'linearizable' }));
      case 2:
        return mayBeLive(await this.#calls.sendWithRetries(call));
      default:
        return mayBeLive(await this.#calls.sendWithRetries({ type: 'renew', leases: [lease] }));
    }
  }

  #randomInt(low: number, high: number): number {
    return nextInt(this.#ports.random, low, high);
  }
}

function grantedLease(response: Answer | undefined): LeaseView | undefined {
  return response?.type === 'acquire' && response.outcome.type === 'granted' ? response.outcome.lease : undefined;
}

/** Returns false only if the response shows that the lease has ended. Without a response it may still be live. */
function mayBeLive(response: Answer | undefined): boolean {
  if (response?.type === 'renew') return response.results[0]?.type === 'live';
  if (response?.type === 'verify') return response.outcome.type === 'live';
  if (response?.type === 'acquire') return response.outcome.type === 'granted';
  return true;
}
