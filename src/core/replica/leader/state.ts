/** The requests that this node serves as leader, and the entries and ReadIndex rounds that they wait for. */
import type { ForwardableCall } from '../../../base/api.js';
import { IntegerMap } from '../../../base/collections/integer-map.js';
import type { Domain, NodeId, RequestId } from '../../../base/ids.js';
import type { Command } from '../../lease/commands.js';
import { createBudgetQueue, type BudgetQueue, waitingSince } from '../step-budget.js';
import type { CallId, Principal } from '../types.js';

/** The node that accepted a call from its client, and the call's id there. */
type Origin =
  | { readonly type: 'own'; readonly id: CallId }
  | { readonly type: 'peer'; readonly node: NodeId; readonly id: CallId };

/** A call that this node handles as leader. It exists until the call is completed or the node steps down. */
export interface LeaderRequest {
  readonly origin: Origin;
  readonly principal: Principal;
  readonly call: ForwardableCall;
  /** The time at which it reached this leader. A renewal counts from it. */
  readonly arrivedAt: number;
  /** The last log index at its arrival. An entry with a higher index was appended after the call arrived. */
  readonly lastIndexAtArrival: number;
  /** The end of the long poll, when a waiting acquire gets `queued`. */
  readonly longPollUntil: number;
  /** True once an entry was appended for it. */
  proposed: boolean;
  /** True from the proposal of its command until that entry is applied. */
  awaitsEntry: boolean;
  /** True once it is completed, cancelled or returned for rerouting. It then gets no further result. */
  done: boolean;
}

/** A callback that waits for a ReadIndex round. */
interface RoundWaiter {
  readonly round: number;
  readonly resume: () => void;
}

/** An entry that this leader proposed and has not applied yet. */
export interface PendingEntry {
  readonly term: number;
  readonly command: Command;
  /** The time at which it was appended. */
  readonly at: number;
  /** The request that gets its result; undefined for an internal command. */
  readonly request: LeaderRequest | undefined;
  /** Runs after an internal command is applied. */
  readonly resume: (() => void) | undefined;
  /** One name for each domain or slot that the entry may free; see `waiters/skip.ts`. */
  readonly frees: readonly Domain[];
  /** Its part of `LeaderState.proposedFootprint`. */
  readonly footprint: number;
}

/** The open requests of a leader, by origin. */
class OpenRequests {
  readonly #own = new IntegerMap<LeaderRequest>();
  readonly #forwarded = new Map<NodeId, IntegerMap<LeaderRequest>>();

  /** The number of requests. */
  get size(): number {
    let size = this.#own.size;
    for (const requests of this.#forwarded.values()) size += requests.size;
    return size;
  }

  /** Returns the number of requests that `node` has forwarded. */
  countFrom(node: NodeId): number {
    return this.#forwarded.get(node)?.size ?? 0;
  }

  /** Adds a request, or replaces the one with the same origin. */
  add(request: LeaderRequest): void {
    const { origin } = request;
    if (origin.type === 'peer' && !this.#forwarded.has(origin.node)) this.#forwarded.set(origin.node, new IntegerMap());
    this.#tableOf(origin)?.set(origin.id, request);
  }

  get(origin: Origin): LeaderRequest | undefined {
    return this.#tableOf(origin)?.get(origin.id);
  }

  delete(origin: Origin): void {
    this.#tableOf(origin)?.delete(origin.id);
  }

  clear(): void {
    this.#own.clear();
    this.#forwarded.clear();
  }

  /** Iterates over the requests of each node in the order of their ids. Requests may be deleted meanwhile. */
  *values(): Generator<LeaderRequest, undefined> {
    yield* this.#own.values();
    for (const requests of this.#forwarded.values()) yield* requests.values();
  }

  #tableOf(origin: Origin): IntegerMap<LeaderRequest> | undefined {
    return origin.type === 'own' ? this.#own : this.#forwarded.get(origin.node);
  }
}

/** The state of one leader term. */
export interface LeaderState {
  /** The open requests, by origin. */
  readonly requests: OpenRequests;
  /** The proposed entries that are not applied yet, by log index. */
  readonly pending: IntegerMap<PendingEntry>;
  /** The ids of the acquires that timed out while their entry was in flight, each with the retries that have arrived since. */
  readonly retries: Map<RequestId, LeaderRequest[]>;
  /** The callbacks that wait for a ReadIndex round, in round order. */
  readonly rounds: RoundWaiter[];
  /** The requests that arrived before `ready`, or that wait for the first Advance, an EndFreeze or a transfer. */
  readonly waiting: LeaderRequest[];
  /** Calls deferred to a later step. Renewals and releases have their own queues, so other calls cannot delay them. */
  readonly holderCalls: BudgetQueue;
  readonly largeRenewals: BudgetQueue;
  readonly otherCalls: BudgetQueue;
  /** The heap that the acquires in `pending` may add to the state, in bytes. */
  proposedFootprint: number;
}

export function createLeaderState(stepBudget: number): LeaderState {
  return {
    requests: new OpenRequests(),
    pending: new IntegerMap(),
    retries: new Map(),
    rounds: [],
    waiting: [],
    holderCalls: createBudgetQueue(stepBudget),
    largeRenewals: createBudgetQueue(stepBudget),
    otherCalls: createBudgetQueue(stepBudget),
    proposedFootprint: 0,
  };
}

/** Returns the arrival of the oldest renewal or release that waits for a later step, or Infinity. */
export function holdersWaitingSince({ holderCalls, largeRenewals }: LeaderState): number {
  return Math.min(waitingSince(holderCalls), waitingSince(largeRenewals));
}

/** Returns the number of open requests: those that `node` has forwarded, or else all. */
export function countRequests({ requests }: LeaderState, node?: NodeId): number {
  return node === undefined ? requests.size : requests.countFrom(node);
}

/** Returns a copy of the open requests, so that the caller may complete some. */
export function openRequests({ requests }: LeaderState): LeaderRequest[] {
  return [...requests.values()];
}
