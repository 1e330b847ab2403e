import type { ChangeLimitsCall } from '../../../src/base/api.js';
import type { NodeId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { nextInt, type Random } from '../../../src/base/random.js';
import type { LimitsChange } from '../../../src/base/shared-limits.js';
import type { Channel } from '../../../src/client/rpc/channel.js';
import type { Claim } from '../checkers/holds.js';
import { chance, pick, skewed, skewedInt } from '../random.js';
import { openChannel } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';

/** The range of call timeouts, in milliseconds. */
const TIMEOUT_MS = [20, 4_000] as const;

/**
 * An operator that changes the replicated limits at random times, through any node. Most values are low enough to
 * reject requests, often below the current number of leases or waiters; others lift the limit again. A change with an
 * unknown outcome is retried at once or never.
 */
export class LimitsOperator implements SimClient {
  /** Always true, because its calls time out by themselves. */
  readonly idle = true;
  readonly leaked = 0;
  readonly #ports: ClientPorts;
  readonly #everyMs: number;
  readonly #random: Random;
  readonly #process: ClientProcess;
  readonly #channels = new Map<NodeId, Channel>();
  #stopped = false;

  /** The operator requests a change about every `everyMs`. */
  constructor(ports: ClientPorts, everyMs: number) {
    this.#ports = ports;
    this.#everyMs = everyMs;
    this.#random = ports.runtime.random;
    this.#process = new ClientProcess(ports.machine, ports.runtime.scheduler, this.#random);
  }

  start(): void {
    this.#ports.runtime.scheduler.after(skewed(this.#random, this.#everyMs / 2, 2 * this.#everyMs), () => {
      if (this.#stopped) return;
      if (this.#process.running) this.#send({ type: 'changeLimits', change: this.#change() });
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  claims(): readonly Claim[] {
    return [];
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#process.resume(why);
  }

  /** Draws a change of at least one limit. The high values are never reached in a run. */
  #change(): LimitsChange {
    const random = this.#random;
    const drawLimit = (low: number, max: number, high: number): number =>
      chance(random, 400) ? high : skewedInt(random, low, max);
    const all = {
      queueLimit: chance(random, 300) ? STATE_LIMITS.queue : nextInt(random, 0, 2),
      leasesPerPrincipal: drawLimit(1, 8, STATE_LIMITS.leasesPerPrincipal),
      waitersPerPrincipal: chance(random, 400) ? STATE_LIMITS.waitersPerPrincipal : nextInt(random, 0, 4),
      prefixQuotas: ['d1', 'd', 'd2'].slice(0, nextInt(random, 0, 3)).map((prefix) => ({
        prefix,
        leases: drawLimit(1, 5, 1_000),
        waiters: nextInt(random, 0, 4),
      })),
    };
    const names = Object.keys(all) as (keyof typeof all)[];
    const kept = pick(random, names);
    return Object.fromEntries(
      names.filter((name) => name === kept || chance(random, 400)).map((name) => [name, all[name]]),
    );
  }

  #send(call: ChangeLimitsCall): void {
    const node = pick(this.#random, this.#ports.servers()).node;
    this.#channel(node).send(call, skewed(this.#random, ...TIMEOUT_MS), (reply) => {
      const known = reply.type === 'answer' || (reply.type === 'failure' && reply.failure.outcome === 'not-done');
      if (!known && !this.#stopped && chance(this.#random, 300)) this.#send(call);
    });
  }

  #channel(node: NodeId): Channel {
    const known = this.#channels.get(node);
    if (known !== undefined) return known;
    const { name, runtime, links, attempts, servers, codecs } = this.#ports;
    const ports = {
      runtime,
      process: this.#process,
      links,
      attempts,
      client: name,
      processName: name,
      servers,
      codecs,
    };
    const channel = openChannel(ports, node);
    this.#channels.set(node, channel);
    return channel;
  }
}
