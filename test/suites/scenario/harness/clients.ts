/** The clients of a Raft scenario. */
import type { Effect, Entry, Input, Rejection } from '../../../../src/core/raft/types.js';
import * as view from '../../../../src/core/raft/view.js';
import type { Invariants } from './invariants.js';
import type { SimNode } from './node.js';

/** The outcome of an operation. It is `unknown` if the leader stepped down or crashed first. Traces print it. */
export type Outcome = 'pending' | 'acked' | 'unknown' | `refused ${Rejection}`;

/** One call of a client. */
export interface Operation {
  readonly name: string;
  readonly kind: 'put' | 'conf' | 'read' | 'renew';
  readonly node: SimNode;
  readonly run: number;
  readonly term: number;
  /** For a put or membership change, the index of its entry. For a read, the commit index at its arrival. */
  index: number;
  /** The ReadIndex round that a read or renewal waits for. */
  round: number;
  confirmed: boolean;
  outcome: Outcome;
  /** For a read, the puts that were acknowledged to any client before it began. */
  readonly mustSee: readonly string[];
  sees: readonly string[] | undefined;
}

/**
 * Tracks each put, membership change, read and renewal by name until its outcome. Reads and renewals wait for a
 * ReadIndex round. A read also waits until the commit index at its arrival is applied.
 */
export class Clients {
  readonly operations = new Map<string, Operation>();
  readonly #invariants: Invariants;
  readonly #print: (line: string) => void;
  #starting: Operation | undefined;

  constructor(invariants: Invariants, print: (line: string) => void) {
    this.#invariants = invariants;
    this.#print = print;
  }

  /** Starts an operation by giving `input` to `node`. */
  start(name: string, kind: Operation['kind'], node: SimNode, input: Input = { type: 'confirm' }): void {
    if (this.operations.has(name)) throw new Error(`an operation named ${name} already exists`);
    const { raft } = node.up();
    const operation: Operation = {
      name,
      kind,
      node,
      run: node.run,
      term: node.view().term,
      index: kind === 'read' ? view.commitIndex(raft) : 0,
      round: 0,
      confirmed: false,
      outcome: 'pending',
      mustSee: kind === 'read' ? this.#invariants.acknowledgedSoFar() : [],
      sees: undefined,
    };
    this.operations.set(name, operation);
    this.#starting = operation;
    node.input(input);
    this.#starting = undefined;
    if (operation.outcome === 'pending' && operation.index === 0 && operation.round === 0) {
      throw new Error(`${node.name} neither accepted nor rejected ${name}`);
    }
  }

  /** Handles an effect of `node` that may concern its clients. */
  handleEffect(node: SimNode, effect: Effect): void {
    const starting = this.#starting?.node === node ? this.#starting : undefined;
    if (effect.type === 'proposed' && starting !== undefined) starting.index = effect.index;
    if (effect.type === 'pendingRound' && starting !== undefined) starting.round = effect.round;
    if (effect.type === 'rejected') {
      if (starting === undefined) this.#print(`${node.name} refuses: ${effect.reason}`);
      else this.#end(starting, `refused ${effect.reason}`);
    }
    if (effect.type === 'roleChanged') {
      // A node that has stepped down, or leads a new term, never responds to operations that it accepted earlier.
      const term = view.isLeader(node.up().raft) ? node.view().term : undefined;
      for (const operation of this.#pendingAt(node)) if (operation.term !== term) this.#end(operation, 'unknown');
    }
    if (effect.type === 'confirmed') {
      this.#print(`${node.name} confirms round ${effect.round}`);
      for (const operation of this.#pendingAt(node)) {
        if (operation.round > 0 && operation.round <= effect.round) operation.confirmed = true;
        if (operation.kind === 'renew' && operation.confirmed) this.#end(operation, 'acked');
      }
      this.#completeReads(node);
    }
  }

  /** Completes the operations that waited for `node` to apply `entry`. */
  applied(node: SimNode, entry: Entry): void {
    for (const operation of this.#pendingAt(node)) {
      if (operation.kind === 'read' || operation.index !== entry.index) continue;
      this.#end(operation, operation.term === entry.term ? 'acked' : 'unknown');
    }
    this.#completeReads(node);
  }

  /** Ends the pending operations of a crashed node as `unknown`. */
  stopped(node: SimNode): void {
    for (const operation of this.#pendingAt(node)) this.#end(operation, 'unknown');
  }

  #pendingAt(node: SimNode): Operation[] {
    return [...this.operations.values()].filter(
      (o) => o.node === node && o.run === node.run && o.outcome === 'pending',
    );
  }

  #completeReads(node: SimNode): void {
    const { state, appliedIndex } = node.up();
    for (const operation of this.#pendingAt(node)) {
      if (operation.kind !== 'read' || !operation.confirmed || appliedIndex < operation.index) continue;
      operation.sees = state;
      this.#end(operation, 'acked');
    }
  }

  #end(operation: Operation, outcome: Outcome): void {
    operation.outcome = outcome;
    const { kind, name, sees, mustSee } = operation;
    this.#print(`${kind} ${name} ${outcome}${sees === undefined ? '' : ` sees [${sees.join(' ')}]`}`);
    if (outcome === 'acked' && kind === 'put') this.#invariants.acknowledged(name);
    if (outcome === 'acked' && kind === 'read') this.#invariants.checkRead(name, mustSee, sees ?? []);
  }
}
