import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { AcquireCall, LeaseRef } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { nextInt } from '../../../src/base/random.js';
import { PLAIN } from '../../support/answers.js';
import { epochAt } from './child-config.js';
import { now } from './clock.js';
import { type CallPorts, RecordedCalls } from './recorded-calls.js';

const ACQUIRE_INTERVAL_MS = 100;
const RENEW_MS = 1_200;
/** A lease is kept this long. Then it is either released or left to expire. */
const KEEP_MS = 3_000;
const TTL_MS = 3_500;
/** No new acquire starts while this many calls are pending. */
const MAX_PENDING = 30;

/**
 * A client with many uncontended leases. It acquires new ones continuously, so a grant has always just been
 * acknowledged when a node dies. It renews all of them in one call, which reveals any lease that the cluster has lost.
 */
export class BulkHolder {
  readonly #ports: CallPorts;
  readonly #calls: RecordedCalls;
  readonly #leases = new Map<LeaseRef, number>();
  readonly #pending = new Set<Promise<unknown>>();

  constructor(ports: CallPorts) {
    this.#ports = ports;
    this.#calls = new RecordedCalls(ports);
  }

  /** Runs until the worker is stopped. */
  async run(): Promise<void> {
    let renewAt = now() + RENEW_MS;
    for (let turn = 0; !this.#ports.stopped(); turn++) {
      if (this.#pending.size < MAX_PENDING) this.#track(this.#acquire(turn));
      if (now() >= renewAt && this.#leases.size > 0) {
        renewAt = now() + RENEW_MS;
        this.#track(this.#calls.sendWithRetries({ type: 'renew', leases: [...this.#leases.keys()] }));
      }
      for (const [lease, since] of this.#leases) {
        if (now() < since + KEEP_MS) continue;
        this.#leases.delete(lease);
        if (nextInt(this.#ports.random, 0, 1) === 0)
          this.#track(this.#calls.sendWithRetries({ type: 'release', lease }));
      }
      await pause(ACQUIRE_INTERVAL_MS);
    }
    await Promise.all(this.#pending);
  }

  async #acquire(turn: number): Promise<void> {
    const requestId = randomUUID() as RequestId;
    const call: AcquireCall = {
      type: 'acquire',
      domain: `kept/${epochAt(now())}/${this.#ports.name}/${turn}` as Domain,
      requestId,
      holder: `${this.#ports.name} ${requestId}`,
      ttlMs: TTL_MS,
      metadata: [],
      ...PLAIN,
      seenRevision: this.#calls.seenRevision,
    };
    const response = await this.#calls.sendWithRetries(call);
    if (response?.type !== 'acquire' || response.outcome.type !== 'granted') return;
    const { domain, token } = response.outcome.lease;
    this.#leases.set({ domain, token }, now());
  }

  #track(work: Promise<unknown>): void {
    const tracked: Promise<unknown> = work.finally(() => {
      this.#pending.delete(tracked);
    });
    this.#pending.add(tracked);
  }
}
