/** The clients of a lease scenario. */
import type { Call, LeaseRef } from '../../../../src/base/api.js';
import type { CallResult } from '../../../../src/core/replica/types.js';
import { LeaseOracle } from './lease-oracle.js';
import { BASE, type ReplicaNode } from './replica-node.js';
import { outcomeText } from './replica-text.js';

/** A client's call. */
export interface Operation {
  readonly name: string;
  readonly number: number;
  readonly node: ReplicaNode;
  readonly call: Call;
  readonly sentAt: number;
  /** False while the call is still in transit to the node. */
  arrived: boolean;
  /** The client never receives the response. */
  readonly responseLost: boolean;
  outcome: string;
  lease: LeaseRef | undefined;
}

/** Tracks each call by name until its outcome, and reports grants and renewals to the lease oracle. */
export class ReplicaClients {
  readonly operations = new Map<string, Operation>();
  readonly oracle = new LeaseOracle();
  /** Traces and claims show tokens relative to this base. */
  base: number = BASE;
  readonly #now: () => number;
  readonly #print: (line: string) => void;
  #calls = 0;

  constructor(now: () => number, print: (line: string) => void) {
    this.#now = now;
    this.#print = print;
  }

  /** Returns the call with this name. Throws if there is none. */
  operation(name: string | undefined): Operation {
    const found = this.operations.get(name ?? '');
    if (found === undefined) throw new Error(`unknown operation ${String(name)}`);
    return found;
  }

  nextNumber(): number {
    this.#calls++;
    return this.#calls;
  }

  /** Handles a replica's response to the call with this number. */
  handleResult(number: number, result: CallResult): void {
    const operation = [...this.operations.values()].find((candidate) => candidate.number === number);
    if (operation !== undefined) this.#complete(operation, result);
  }

  /** Ends the pending calls of a crashed node as `lost`. */
  lost(node: ReplicaNode): void {
    for (const operation of this.operations.values()) {
      if (operation.node === node && operation.arrived && operation.outcome === 'pending')
        this.#complete(operation, 'lost');
    }
  }

  #complete(operation: Operation, result: CallResult | 'lost'): void {
    operation.outcome = result === 'lost' ? 'lost' : outcomeText(result, this.base);
    this.#print(
      `${operation.call.type} ${operation.name}: ${operation.outcome}${operation.responseLost ? ', which its client does not get' : ''}`,
    );
    if (result === 'lost' || result.type !== 'answer') return;
    const { answer } = result;
    const { oracle } = this;
    const now = this.#now();
    if (answer.type === 'acquire' && answer.outcome.type === 'granted') {
      const { lease } = answer.outcome;
      operation.lease = lease;
      oracle.granted(answer.requestId, lease.domain, lease.token, operation.sentAt, now);
      if (!operation.responseLost) oracle.held(lease.domain, lease.token, operation.sentAt, lease.ttlMs, now);
    }
    if (answer.type !== 'renew' || operation.call.type !== 'renew' || operation.responseLost) return;
    for (const [at, { domain, token }] of operation.call.leases.entries()) {
      const state = answer.results[at];
      if (state?.type === 'live') oracle.held(domain, token, operation.sentAt, state.ttlMs, now);
    }
  }
}
