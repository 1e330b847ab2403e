import type { Call } from '../../../../src/base/api.js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import type { Channel } from '../../../../src/client/rpc/channel.js';
import type { Claim } from '../checkers/holds.js';
import { chance, pick, skewed } from '../random.js';
import { openDirectChannel } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';

/** The range of call timeouts, in milliseconds. */
const TIMEOUT_MS = [20, 4_000] as const;

/**
 * An operator that sends a call at random times, through any node. A call with an unknown outcome is retried at once or
 * never.
 */
export class PeriodicOperator implements SimClient {
  /** Always true, because its calls time out by themselves. */
  readonly idle = true;
  readonly leaked = 0;
  readonly #ports: ClientPorts;
  readonly #everyMs: number;
  readonly #draw: (random: Random) => Call;
  readonly #random: Random;
  readonly #process: ClientProcess;
  readonly #channels = new Map<NodeId, Channel>();
  #stopped = false;

  /** The operator sends the result of `draw` about every `everyMs`. */
  constructor(ports: ClientPorts, everyMs: number, draw: (random: Random) => Call) {
    this.#ports = ports;
    this.#everyMs = everyMs;
    this.#draw = draw;
    this.#random = ports.runtime.random;
    this.#process = new ClientProcess(ports.machine, ports.runtime.scheduler, ports.streams('timers'));
  }

  start(): void {
    this.#ports.runtime.scheduler.after(skewed(this.#random, this.#everyMs / 2, 2 * this.#everyMs), () => {
      if (this.#stopped) return;
      if (this.#process.running) this.#send(this.#draw(this.#random));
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

  #send(call: Call): void {
    const node = pick(this.#random, this.#ports.servers()).node;
    this.#channel(node).send(call, skewed(this.#random, ...TIMEOUT_MS), (reply) => {
      const known = reply.type === 'answer' || (reply.type === 'failure' && reply.failure.outcome === 'not-done');
      if (!known && !this.#stopped && chance(this.#random, 300)) this.#send(call);
    });
  }

  #channel(node: NodeId): Channel {
    const known = this.#channels.get(node);
    if (known !== undefined) return known;
    const { name } = this.#ports;
    const ports = { ...this.#ports, process: this.#process, processName: name };
    const channel = openDirectChannel(ports, node);
    this.#channels.set(node, channel);
    return channel;
  }
}
