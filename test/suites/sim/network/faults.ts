import type { NodeId } from '../../../../src/base/ids.js';
import { nextInt } from '../../../../src/base/random.js';
import type { SimRuntime } from '../ports.js';
import type { SimNetwork } from './network.js';

/**
 * Builds partitions of various shapes from blocked directed links. Faults add up. Each lasts until
 * {@link SimNetwork.heal}, unless it takes a duration.
 */
export class NetworkFaults {
  readonly #runtime: SimRuntime;
  readonly #network: SimNetwork;
  readonly #nodes: readonly NodeId[];

  /** `nodes` lists all members. */
  constructor(runtime: SimRuntime, network: SimNetwork, nodes: readonly NodeId[]) {
    this.#runtime = runtime;
    this.#network = network;
    this.#nodes = nodes;
  }

  /** Blocks the link from `from` to `to`. The reverse direction stays open. */
  oneWay(from: NodeId, to: NodeId): void {
    this.#count('link cut one way');
    this.#network.partition(from, to);
  }

  /** Blocks one random link in one direction. */
  anyOneWay(): void {
    const [from, to] = this.#shuffled();
    if (from !== undefined && to !== undefined) this.oneWay(from, to);
  }

  /** Splits the nodes into two random, non-empty groups that cannot reach each other. */
  splitInTwo(): void {
    this.#count('partition halves');
    const nodes = this.#shuffled();
    const middle = nextInt(this.#runtime.random, 1, nodes.length - 1);
    this.#partition(nodes.slice(0, middle), nodes.slice(middle));
  }

  /** Partitions one node from all others, in both directions. */
  isolate(node: NodeId): void {
    this.#count('isolated node');
    this.#partition(
      [node],
      this.#nodes.filter((each) => each !== node),
    );
  }

  /** Like {@link isolate}, but also counts that the leader was isolated. */
  isolateLeader(leader: NodeId): void {
    this.#count('isolated leader');
    this.isolate(leader);
  }

  /** Splits the nodes into two groups that cannot reach each other, and one node that reaches both. */
  bridge(): void {
    this.#count('partition bridge');
    const [, ...others] = this.#shuffled();
    const middle = Math.ceil(others.length / 2);
    this.#partition(others.slice(0, middle), others.slice(middle));
  }

  /** Leaves only the links to and from `middle` open. */
  star(middle: NodeId): void {
    this.#count('partition star');
    for (const node of this.#nodes)
      this.#partition(
        [node],
        this.#nodes.filter((other) => other > node && other !== middle && node !== middle),
      );
  }

  /** Leaves only the links between neighbours in a random ring open. A ring of three nodes runs one way. */
  ring(): void {
    this.#count('partition ring');
    const nodes = this.#shuffled();
    const count = nodes.length;
    nodes.forEach((from, at) => {
      nodes.forEach((to, other) => {
        const ahead = (other - at + count) % count;
        const joined = ahead === 1 || (ahead === count - 1 && count > 3);
        if (from !== to && !joined) this.#network.partition(from, to);
      });
    });
  }

  /** Blocks each direction of each link with a probability of `chance` per mille. */
  randomGraph(chance: number): void {
    this.#count('partition random graph');
    for (const from of this.#nodes)
      for (const to of this.#nodes)
        if (from !== to && nextInt(this.#runtime.random, 0, 999) < chance) this.#network.partition(from, to);
  }

  /** Blocks the links of one node at random times in the first half of `ms`, and heals them in the second half. */
  swizzle(node: NodeId, ms: number): void {
    this.#count('swizzle');
    const { scheduler, random } = this.#runtime;
    const half = Math.floor(ms / 2);
    for (const other of this.#nodes) {
      if (other === node) continue;
      scheduler.after(nextInt(random, 0, half), () => {
        this.#partition([node], [other]);
      });
      scheduler.after(nextInt(random, half + 1, ms), () => {
        this.#network.healLink(node, other);
        this.#network.healLink(other, node);
      });
    }
  }

  /** Stalls one direction of a random link for `ms`. The delayed messages then all arrive. */
  stall(ms: number): void {
    const [from, to] = this.#shuffled();
    if (from !== undefined && to !== undefined) this.#network.stall(from, to, ms);
  }

  #partition(left: readonly NodeId[], right: readonly NodeId[]): void {
    for (const one of left)
      for (const other of right) {
        this.#network.partition(one, other);
        this.#network.partition(other, one);
      }
  }

  #shuffled(): NodeId[] {
    const nodes = [...this.#nodes];
    for (let at = nodes.length - 1; at > 0; at--) {
      const other = nextInt(this.#runtime.random, 0, at);
      const one = nodes[at];
      const two = nodes[other];
      if (one === undefined || two === undefined) continue;
      nodes[at] = two;
      nodes[other] = one;
    }
    return nodes;
  }

  #count(name: string): void {
    this.#runtime.coverage.count(name);
  }
}
