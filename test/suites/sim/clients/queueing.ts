import type { AcquireCall } from '../../../../src/base/api.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { between, chance, skewed, weighted } from '../random.js';
import type { ClientPorts } from './client-ports.js';

/** The maximum number of waits that one raw client keeps up at a time. */
const MAX_WAITING = 4;

/** The ways in which a client treats a wait, with their weights. */
const BEHAVIOURS = [
  /** Repeats the call promptly until the wait ends. */
  ['faithful', 6],
  /** Often pauses before it repeats the call. The waiter is disconnected meanwhile, and the cluster may drop it. */
  ['late', 3],
  /** Sends a Withdraw before the wait ends. */
  ['withdrawn', 2],
  /** Never repeats the call. */
  ['gone', 1],
] as const;

/** The operations that {@link Queueing} needs from its client. */
export interface QueueingActions {
  readonly after: (ms: number, run: () => void) => void;
  readonly resend: (call: AcquireCall) => void;
  readonly withdraw: (call: AcquireCall) => void;
}

interface Wait {
  readonly behaviour: (typeof BEHAVIOURS)[number][0];
  /** The uptime after which the client stops repeating the call. */
  readonly untilMs: number;
  calls: number;
}

/**
 * Drives the waits of a raw client. The client stays in a queue by repeating its Acquire with the same request id, at
 * any node. Some waiters repeat the call late, some withdraw, and some disappear.
 */
export class Queueing {
  readonly #ports: ClientPorts;
  readonly #actions: QueueingActions;
  readonly #waits = new Map<string, Wait>();

  constructor(ports: ClientPorts, actions: QueueingActions) {
    this.#ports = ports;
    this.#actions = actions;
  }

  /** Starts a wait. Call it before sending the first Acquire. */
  begin(call: AcquireCall): void {
    const { random } = this.#ports.runtime;
    const { requestId, waitMs } = call;
    if (this.#waits.size >= MAX_WAITING) return;
    const behaviour = weighted(random, BEHAVIOURS);
    const wait: Wait = { behaviour, untilMs: this.#ports.machine.uptimeMs + 1.5 * waitMs + 500, calls: 1 };
    this.#waits.set(requestId, wait);
    if (behaviour !== 'withdrawn') return;
    this.#actions.after(skewed(random, 1, waitMs), () => {
      if (this.#waits.get(requestId) !== wait) return;
      this.#waits.delete(requestId);
      this.#ports.runtime.coverage.count('wait given up');
      this.#actions.withdraw(call);
    });
  }

  /** Handles the reply to an Acquire. `reply` is undefined if the client cancelled the call. */
  onReply(call: AcquireCall, reply: Reply | undefined): void {
    const { runtime, machine, parameters } = this.#ports;
    const { requestId } = call;
    const wait = this.#waits.get(requestId);
    if (wait === undefined) return;
    const { random, coverage } = runtime;
    const ended = reply?.type === 'answer' && reply.answer.type === 'acquire' && reply.answer.outcome.type !== 'queued';
    if (ended || wait.behaviour === 'gone' || machine.uptimeMs >= wait.untilMs) {
      this.#waits.delete(requestId);
      if (!ended) coverage.count('wait left without a word');
      return;
    }
    wait.calls++;
    const late = wait.behaviour === 'late' && chance(random, 500);
    const pauseMs = late ? skewed(random, 5, parameters.ttlMs[0]) : between(random, 0, 10);
    this.#actions.after(pauseMs, () => {
      if (this.#waits.get(requestId) !== wait) return;
      coverage.count(late ? 'called again late' : 'called again');
      this.#actions.resend(call);
    });
  }

  /** Drops all waits when the process is replaced or the client stops. */
  forget(): void {
    this.#waits.clear();
  }
}
