/** The network between clients and nodes. It models TCP connections that are slow, break, stall and recover. */
import type { NodeId } from '../../../src/base/ids.js';
import type { ClientParameters } from '../parameters.js';
import type { Surroundings } from '../ports.js';
import { between, chance } from '../random.js';

/** The probability, per mille, that a message takes ten times as long. */
const SPIKE = 20;

/** The links from one client machine to the nodes. Like TCP, a partitioned link keeps its messages until it heals. */
export class ClientLinks {
  readonly #surroundings: Surroundings;
  readonly #parameters: ClientParameters;
  readonly #cut = new Map<NodeId, (() => void)[]>();

  constructor(surroundings: Surroundings, parameters: ClientParameters) {
    this.#surroundings = surroundings;
    this.#parameters = parameters;
  }

  /** Blocks both directions between this machine and `node`. Neither end is notified. */
  cut(node: NodeId): void {
    if (this.#cut.has(node)) return;
    this.#cut.set(node, []);
    this.#surroundings.coverage.count('client link cut');
  }

  /** Ends all partitions. Each blocked message is either delivered late or lost, with equal probability. */
  heal(): void {
    for (const [node, parcels] of this.#cut) {
      this.#cut.delete(node);
      for (const deliver of parcels) {
        if (chance(this.#surroundings.random, 500)) continue;
        this.#surroundings.coverage.count('client message late by a cut');
        this.pass(node, deliver);
      }
    }
  }

  /** Draws whether a call or a response is lost. */
  loses(): boolean {
    const lost = chance(this.#surroundings.random, this.#parameters.loss);
    if (lost) this.#surroundings.coverage.count('client message lost');
    return lost;
  }

  /** Sends a message in either direction between this machine and `node`. `deliver` runs when it arrives. */
  pass(node: NodeId, deliver: () => void): void {
    const { scheduler, random } = this.#surroundings;
    const [least, most] = this.#parameters.latencyMs;
    const slower = chance(random, SPIKE) ? 10 : 1;
    scheduler.after(between(random, least, most) * slower, () => {
      const kept = this.#cut.get(node);
      if (kept === undefined) deliver();
      else kept.push(deliver);
    });
  }
}
