/**
 * A user of the client library. It acquires a lease, polls `isHeld()`, writes to the fenced resource and releases.
 * Sometimes it is careless on purpose: it works past its deadline and writes without a check, or writes after the loss.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { nextInt, type Random } from '../../../src/base/random.js';
import type { Client, Lease } from '../../../src/client/index.js';
import { askResource } from './ask-resource.js';
import { epochAt, POOL_SLOTS } from './child-config.js';
import { now } from './clock.js';
import { codeOf } from './codes.js';
import type { EventLog } from './event-log.js';
import type { ClientEvent } from './events.js';

/** The kinds of domains. `domains` is their number in one epoch; `share` is their part of 20 acquires. */
const KINDS = [
  { kind: 'held', domains: 4, share: 12, slots: 1, coolDownMs: 0 },
  { kind: 'pooled', domains: 1, share: 5, slots: POOL_SLOTS, coolDownMs: 0 },
  { kind: 'cooled', domains: 2, share: 3, slots: 1, coolDownMs: 2_000 },
] as const;

/** The timeout of a request to the resource, in milliseconds. */
const RESOURCE_TIMEOUT_MS = 20_000;

/** The dependencies of a holder. */
export interface HolderPorts {
  readonly name: string;
  readonly client: Client;
  readonly eventLog: EventLog<ClientEvent>;
  readonly random: Random;
  /** The URL of the fenced resource. */
  readonly resource: string;
  readonly stopped: () => boolean;
}

/** Acquires and uses one lease after another until the worker is stopped. */
export async function hold(ports: HolderPorts): Promise<void> {
  for (let turn = 0; !ports.stopped(); turn++) {
    const { kind, domains, slots, coolDownMs } = drawKind(ports.random);
    const domain = `${kind}/${epochAt(now())}/${nextInt(ports.random, 1, domains)}`;
    const from = now();
    try {
      const waitMs = nextInt(ports.random, 0, 5_000);
      const ttlMs = nextInt(ports.random, 3_000, 4_000);
      const lease = await ports.client.acquire(domain, { ttlMs, waitMs, slots, coolDownMs });
      await new Tenure(ports, lease, `${ports.name}/${turn}`).run(from, coolDownMs);
    } catch (error) {
      ports.eventLog.append({ type: 'missed', at: now(), domain, code: codeOf(error) });
      await pause(nextInt(ports.random, 50, 400));
    }
  }
}

function drawKind(random: Random): (typeof KINDS)[number] {
  let left = nextInt(random, 1, 20);
  for (const kind of KINDS) if ((left -= kind.share) <= 0) return kind;
  return KINDS[0];
}

/** The use of one lease, from its grant to its release or loss. */
class Tenure {
  readonly #ports: HolderPorts;
  readonly #lease: Lease;
  readonly #facts: { readonly domain: string; readonly token: number; readonly handle: string };
  /** False once the lease is known to be lost. */
  #mayBeHeld = true;

  constructor(ports: HolderPorts, lease: Lease, handle: string) {
    this.#ports = ports;
    this.#lease = lease;
    this.#facts = { domain: lease.domain, token: Number(lease.token), handle };
  }

  async run(from: number, coolDownMs: number): Promise<void> {
    const { eventLog, random, stopped } = this.#ports;
    eventLog.append({ type: 'granted', at: now(), from, ...this.#facts, ttlMs: this.#lease.ttlMs, coolDownMs });
    await this.#send('open');
    // Half of the tenures are long enough to span a fault during which the lease goes to another client.
    const until = now() + (nextInt(random, 0, 1) === 0 ? nextInt(random, 5_000, 12_000) : nextInt(random, 200, 2_000));
    const shouldContinue = (): boolean => now() < until && !stopped() && this.#mayBeHeld;
    await Promise.all([this.#watch(shouldContinue), this.#work(shouldContinue)]);
    if (this.#lease.signal.aborted) await this.#afterLoss();
    else {
      eventLog.append({ type: 'releasing', at: now(), ...this.#facts });
      await this.#lease.release();
    }
  }

  /** Polls `isHeld()`, also while the work is blocked. */
  async #watch(shouldContinue: () => boolean): Promise<void> {
    while (shouldContinue()) {
      this.#mayBeHeld = this.#claim();
      await pause(nextInt(this.#ports.random, 20, 120));
    }
  }

  async #work(shouldContinue: () => boolean): Promise<void> {
    const { random } = this.#ports;
    while (shouldContinue()) {
      const choice = nextInt(random, 0, 19);
      if (choice === 0) await this.#verify();
      else if (choice === 1) {
        // Works for too long, then writes without checking the lease.
        await pause(nextInt(random, 500, 4_500));
        await this.#send('write');
      } else if (choice < 8) await this.#send('write');
      await pause(nextInt(random, 20, 150));
    }
  }

  #claim(): boolean {
    const from = now();
    const held = this.#lease.isHeld();
    const at = now();
    if (held) this.#ports.eventLog.append({ type: 'claimed', from, at, ...this.#facts });
    // In jeopardy the holder keeps going, because the pending renewal may still succeed.
    return held || this.#lease.state === 'jeopardy';
  }

  async #verify(): Promise<void> {
    const from = now();
    try {
      const { current } = await this.#ports.client.verify(this.#lease.domain, this.#lease.token);
      this.#ports.eventLog.append({ type: 'verified', from, at: now(), ...this.#facts, current });
    } catch (error) {
      codeOf(error);
    }
  }

  async #afterLoss(): Promise<void> {
    const { eventLog, random } = this.#ports;
    const reason: unknown = this.#lease.signal.reason;
    const ended =
      reason instanceof Error && 'ended' in reason ? (reason.ended as { reason: string } | undefined) : undefined;
    eventLog.append({ type: 'lost', at: now(), ...this.#facts, why: ended?.reason ?? 'deadline' });
    for (let writes = nextInt(random, 0, 2); writes > 0; writes--) {
      await pause(nextInt(random, 0, 2_000));
      await this.#send('write');
    }
  }

  async #send(path: 'open' | 'write'): Promise<void> {
    const { domain, token, cluster, incarnation } = this.#lease;
    const body = JSON.stringify({ domain, token: token.toString(), cluster, incarnation });
    const from = now();
    const status = await askResource(`${this.#ports.resource}/${path}`, body, RESOURCE_TIMEOUT_MS);
    this.#ports.eventLog.append({ type: 'wrote', from, at: now(), ...this.#facts, status });
  }
}
