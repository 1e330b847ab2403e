/**
 * Spreads expensive work over steps. A step blocks the event loop, and a leader that sends no heartbeat for an election
 * timeout loses its leadership. Costs are counted and not timed, so the replica stays deterministic. One unit is about
 * a microsecond on a slow core.
 */
import type { Call, GetAnswer, LeaseView, ListAnswer } from '../../base/api.js';
import { at, createFifo, type Fifo, push, shift } from '../../base/collections/fifo.js';
import type { ListSchedulesAnswer } from '../../base/schedules.js';
import type { ListSemaphoresAnswer } from '../../base/semaphores.js';

/** A call is large when it has more leases or metadata pairs than this. */
const BULK_LEASES = 20;
const BULK_PAIRS = 200;
/** The cost of sorting the maximum number of semaphores and encoding a page of them. */
const SEMAPHORE_PAGE_COST = 10_000;

/** A response whose size depends on the state. */
export type ReadAnswer = GetAnswer | ListAnswer | ListSemaphoresAnswer | ListSchedulesAnswer;

/** Does its work and returns the cost. */
export type Task = () => number;

/** Tasks in the order of their arrival. */
export interface BudgetQueue {
  readonly waiting: Fifo<{ readonly task: Task; readonly sinceMs: number }>;
  /** The cost that the queue may spend in a step. The task that exceeds it still finishes. */
  readonly budget: number;
  /** The budget that remains in the current step. */
  left: number;
}

/** An empty queue with a full budget. */
export function createBudgetQueue(budget: number): BudgetQueue {
  return { waiting: createFifo(), budget, left: budget };
}

/** Runs `task` now if the budget allows it, and otherwise in a later step. `sinceMs` is when its call arrived. */
export function runOrDefer(queue: BudgetQueue, sinceMs: number, task: Task): void {
  if (hasBudget(queue)) charge(queue, task());
  else push(queue.waiting, { task, sinceMs });
}

/** Whether a new task may run in this step. */
export function hasBudget(queue: BudgetQueue): boolean {
  return queue.left > 0 && queue.waiting.length === 0;
}

/** Subtracts the cost of a finished task from the budget. */
export function charge(queue: BudgetQueue, cost: number): void {
  queue.left -= cost;
}

/** Renews the budget and runs waiting tasks. Called at the start of a step. */
export function resumeDeferred(queue: BudgetQueue): void {
  // A task that overspent leaves a debt, so that Raft gets some short steps before the next such task.
  queue.left = Math.min(queue.budget, queue.left + queue.budget);
  while (queue.left > 0) {
    const next = shift(queue.waiting);
    if (next === undefined) return;
    charge(queue, next.task());
  }
}

/** When the call of the first waiting task arrived; Infinity if none waits. */
export function waitingSince(queue: BudgetQueue): number {
  return at(queue.waiting, 0)?.sinceMs ?? Infinity;
}

/** The kind and the number of elements of a large call; undefined for any other. */
export function bulkOf(call: Call): { readonly type: 'renew' | 'acquire'; readonly elements: number } | undefined {
  if (call.type === 'renew' && call.leases.length > BULK_LEASES) return { type: 'renew', elements: call.leases.length };
  if (call.type !== 'acquire' || call.metadata.length <= BULK_PAIRS) return undefined;
  return { type: 'acquire', elements: call.metadata.length };
}

/** The cost of starting a call at the leader, with its later response. */
export function callCost(call: Call): number {
  if (call.type === 'renew') return 20 + 20 * call.leases.length;
  return call.type === 'acquire' ? 30 + 3 * call.metadata.length : 20;
}

/** The cost of building and encoding the response to a read. */
export function readCost(answer: ReadAnswer): number {
  if (answer.type === 'listSemaphores') return SEMAPHORE_PAGE_COST;
  if (answer.type === 'listSchedules') return 20 + 150 * answer.schedules.length;
  const views = answer.type === 'get' ? [answer.lease, ...answer.waiters] : answer.domains.map(({ lease }) => lease);
  return views.reduce((sum, view) => sum + 15 + metadataCost(view?.metadata ?? []), 20);
}

function metadataCost(metadata: LeaseView['metadata']): number {
  return metadata.reduce((sum, [key, value]) => sum + 4 + (key.length + value.length) / 100, 0);
}
