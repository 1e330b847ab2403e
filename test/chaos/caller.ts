import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { AcquireCall, Answer, LeaseRef } from '../../src/base/api.js';
import type { Domain, RequestId } from '../../src/base/ids.js';
import { nextInt } from '../../src/base/random.js';
import { PLAIN } from '../support/answers.js';
import { now } from './clock.js';
import { type CallPorts, NotedCalls } from './noted-calls.js';
import { epochAt } from './orders.js';

/** The number of domains that callers compete for in one epoch. */
const DOMAINS = 6;
/**
 * A client that makes plain gRPC calls to random nodes, without the client library. It retries under the same request
 * id and sometimes sends a call twice at once. Every call is recorded, so the history of its domains is complete.
 */
export class Caller {
  readonly #ports: CallPorts;
  readonly #calls: NotedCalls;

  constructor(ports: CallPorts) {
    this.#ports = ports;
    this.#calls = new NotedCalls(ports);
  }

  /** Runs until the worker is stopped. */
  async run(): Promise<void> {
    while (!this.#ports.stopped()) {
      await this.#tenure();
      await pause(this.#any(10, 300));
    }
  }

  async #tenure(): Promise<void> {
    const requestId = randomUUID() as RequestId;
    const call: AcquireCall = {
      type: 'acquire',
      domain: `called/${epochAt(now())}/${this.#any(1, DOMAINS)}` as Domain,
      requestId,
      // Responses show a lease's holder but not its request id, so the checker needs a unique holder for each request.
      holder: `${this.#ports.name} ${requestId}`,
      ttlMs: this.#any(3_000, 4_000),
      metadata: [],
      ...PLAIN,
      seenRevision: this.#calls.seenRevision,
    };
    const { domain } = call;
    const lease = grantedIn(await this.#calls.repeat(call));
    if (lease === undefined) {
      if (this.#any(0, 1) === 0) await this.#calls.send({ type: 'get', domain, freshness: 'linearizable' });
      else await this.#calls.repeat({ type: 'withdraw', domain, requestId });
      return;
    }
    for (let steps = this.#any(0, 8); steps > 0 && !this.#ports.stopped(); steps--) {
      await pause(this.#any(20, 700));
      if (!(await this.#use(call, lease))) return;
    }
    const end = this.#any(0, 9);
    if (end < 8) await this.#calls.repeat({ type: 'release', lease });
    else if (end === 8) await this.#calls.repeat({ type: 'withdraw', domain, requestId });
    // Otherwise the lease is abandoned and expires.
    if (this.#any(0, 2) === 0) await this.#calls.repeat(call);
  }

  /** Makes one random call about the lease. Returns false if the lease has ended. */
  async #use(call: AcquireCall, lease: LeaseRef): Promise<boolean> {
    switch (this.#any(0, 5)) {
      case 0:
        await this.#calls.send({ type: 'get', domain: lease.domain, freshness: 'linearizable' });
        return true;
      case 1:
        return saysLive(await this.#calls.send({ type: 'verify', lease, freshness: 'linearizable' }));
      case 2:
        return saysLive(await this.#calls.repeat(call));
      default:
        return saysLive(await this.#calls.repeat({ type: 'renew', leases: [lease] }));
    }
  }

  #any(low: number, high: number): number {
    return nextInt(this.#ports.random, low, high);
  }
}

function grantedIn(answer: Answer | undefined): LeaseRef | undefined {
  if (answer?.type !== 'acquire' || answer.outcome.type !== 'granted') return undefined;
  const { domain, token } = answer.outcome.lease;
  return { domain, token };
}

/** Returns false only if the response shows that the lease has ended. Without a response it may still be live. */
function saysLive(answer: Answer | undefined): boolean {
  if (answer?.type === 'renew') return answer.results[0]?.type === 'live';
  if (answer?.type === 'verify') return answer.outcome.type === 'live';
  if (answer?.type === 'acquire') return answer.outcome.type === 'granted';
  return true;
}
