import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { AcquireCall, Answer, LeaseRef } from '../../src/base/api.js';
import type { Domain, RequestId } from '../../src/base/ids.js';
import { nextInt } from '../../src/base/random.js';
import { PLAIN } from '../support/answers.js';
import { epochAt } from './child-config.js';
import { now } from './clock.js';
import { type CallPorts, RecordedCalls } from './recorded-calls.js';

/** The number of domains that callers compete for in one epoch. */
const DOMAINS = 6;
/**
 * A client that makes plain gRPC calls to random nodes, without the client library. It retries under the same request
 * id and sometimes sends a call twice at once. Every call is recorded, so the history of its domains is complete.
 */
export class Caller {
  readonly #ports: CallPorts;
  readonly #calls: RecordedCalls;

  constructor(ports: CallPorts) {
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
    const call: AcquireCall = {
      type: 'acquire',
      domain: `called/${epochAt(now())}/${this.#randomInt(1, DOMAINS)}` as Domain,
      requestId,
      // Responses show a lease's holder but not its request id, so the checker needs a unique holder for each request.
      holder: `${this.#ports.name} ${requestId}`,
      ttlMs: this.#randomInt(3_000, 4_000),
      metadata: [],
      ...PLAIN,
      seenRevision: this.#calls.seenRevision,
    };
    const { domain } = call;
    const lease = grantedLease(await this.#calls.sendWithRetries(call));
    if (lease === undefined) {
      if (this.#randomInt(0, 1) === 0) await this.#calls.send({ type: 'get', domain, freshness: 'linearizable' });
      else await this.#calls.sendWithRetries({ type: 'withdraw', domain, requestId });
      return;
    }
    for (let steps = this.#randomInt(0, 8); steps > 0 && !this.#ports.stopped(); steps--) {
      await pause(this.#randomInt(20, 700));
      if (!(await this.#use(call, lease))) return;
    }
    const end = this.#randomInt(0, 9);
    if (end < 8) await this.#calls.sendWithRetries({ type: 'release', lease });
    else if (end === 8) await this.#calls.sendWithRetries({ type: 'withdraw', domain, requestId });
    // Otherwise the lease is abandoned and expires.
    if (this.#randomInt(0, 2) === 0) await this.#calls.sendWithRetries(call);
  }

  /** Makes one random call about the lease. Returns false if the lease has ended. */
  async #use(call: AcquireCall, lease: LeaseRef): Promise<boolean> {
    switch (this.#randomInt(0, 5)) {
      case 0:
        await this.#calls.send({ type: 'get', domain: lease.domain, freshness: 'linearizable' });
        return true;
      case 1:
        return mayBeLive(await this.#calls.send({ type: 'verify', lease, freshness: 'linearizable' }));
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

function grantedLease(response: Answer | undefined): LeaseRef | undefined {
  if (response?.type !== 'acquire' || response.outcome.type !== 'granted') return undefined;
  const { domain, token } = response.outcome.lease;
  return { domain, token };
}

/** Returns false only if the response shows that the lease has ended. Without a response it may still be live. */
function mayBeLive(response: Answer | undefined): boolean {
  if (response?.type === 'renew') return response.results[0]?.type === 'live';
  if (response?.type === 'verify') return response.outcome.type === 'live';
  if (response?.type === 'acquire') return response.outcome.type === 'granted';
  return true;
}
