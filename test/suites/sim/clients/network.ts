/** The network between clients and nodes. It models TCP connections that are slow, break, stall and recover. */
import type { NodeId } from '../../../../src/base/ids.js';
import type { ClientParameters } from '../parameters.js';
import type { SimRuntime } from '../ports.js';
import { between, chance, type Streams } from '../random.js';

/** The probability, per mille, that a message takes ten times as long. */
const SPIKE = 20;

/** The links from one client machine to the nodes. Like TCP, a partitioned link keeps its messages until it heals. */
export class ClientLinks {
  /** Added to the latency of each later message, in milliseconds. */
  extraLatencyMs = 0;
  readonly #runtime: SimRuntime;
  readonly #streams: Streams;
  readonly #parameters: ClientParameters;
  readonly #partitions = new Map<NodeId, { readonly deliver: () => void; readonly lost: (() => void) | undefined }[]>();
  #lastPort = 0;
  #losesFrames = true;

  constructor(runtime: SimRuntime, streams: Streams, parameters: ClientParameters) {
    this.#runtime = runtime;
    this.#streams = streams;
    this.#parameters = parameters;
  }

  /** Blocks both directions between this machine and `node`. Neither end is notified. */
  partition(node: NodeId): void {
    if (this.#partitions.has(node)) return;
    this.#partitions.set(node, []);
    this.#runtime.coverage.count('client link cut');
  }

  /** Ends all partitions. Each blocked message is either delivered late or lost, with equal probability. */
  heal(): void {
    for (const [node, blocked] of this.#partitions) {
      this.#partitions.delete(node);
      for (const { deliver, lost } of blocked) {
        if (chance(this.#streams(`link to ${node}`), 500)) {
          lost?.();
          continue;
        }
        this.#runtime.coverage.count('client message late by a cut');
        this.transmit(node, deliver, lost);
      }
    }
  }

  /** Draws whether a call or a response is lost. */
  losesMessage(): boolean {
    const lost = chance(this.#streams('loss'), this.#parameters.loss);
    if (lost) this.#runtime.coverage.count('client message lost');
    return lost;
  }

  /** Draws whether a frame of a connection is lost. */
  losesFrame(): boolean {
    return this.#losesFrames && this.losesMessage();
  }

  /** Loses no more frames. A lost frame holds up all calls of its connection, which a short lease may not survive. */
  stabilise(): void {
    this.#losesFrames = false;
  }

  /** Returns the local port of a new connection. */
  nextPort(): number {
    return ++this.#lastPort;
  }

  /** Sends a message in either direction. `deliver` runs when it arrives, and `lost` if a partition drops it. */
  transmit(node: NodeId, deliver: () => void, lost?: () => void): void {
    const { scheduler } = this.#runtime;
    const random = this.#streams(`link to ${node}`);
    const [min, max] = this.#parameters.latencyMs;
    const slower = chance(random, SPIKE) ? 10 : 1;
    scheduler.after(between(random, min, max) * slower + this.extraLatencyMs, () => {
      const blocked = this.#partitions.get(node);
      if (blocked === undefined) deliver();
      else blocked.push({ deliver, lost });
    });
  }
}
