/** The reads that wait for a later step, because they are too expensive to run all at once. */
import type { ListAnswer } from '../../../base/api.js';
import type { Revision } from '../../../base/revision.js';
import type { Steps } from '../../../base/steps.js';
import { createBudgetQueue, runOrDefer, type BudgetQueue, type Task } from '../step-budget.js';
import type { CallId } from '../types.js';
import type { Deadlocks } from './deadlocks.js';

/** A List with a query, which may take several steps. */
export interface Scan {
  readonly steps: Steps<ListAnswer>;
  /** Whether the call still needs a response. */
  readonly isOpen: () => boolean;
  readonly respond: (answer: ListAnswer) => void;
}

/** The state of every member. */
export interface ReadsState {
  /** Get and List calls whose responses wait for a later step. */
  readonly deferred: BudgetQueue;
  /** The local reads that have no response yet and are not cancelled. */
  readonly open: Set<CallId>;
  /** The hash being computed, and the calls that arrived at its revision. */
  hash: { readonly revision: Revision; readonly steps: Iterator<number, string>; readonly calls: CallId[] } | undefined;
  /** The calls that arrived later. They share the next hash. */
  readonly nextHash: CallId[];
  /** The budget that hashing may still spend before the next tick. */
  hashBudget: number;
  /** The running scans, in the order of their next turns. */
  readonly scans: Scan[];
  /** The budget that they may still spend before the next tick. */
  scanBudget: number;
  /** The result of the last search for deadlocks. */
  deadlocks: { readonly found: Deadlocks; readonly validUntil: number };
  deadlockSearch: { readonly steps: Steps<Deadlocks>; readonly startedAt: number } | undefined;
}

export function createState(stepBudget: number): ReadsState {
  return {
    deferred: createBudgetQueue(stepBudget),
    open: new Set(),
    hash: undefined,
    nextHash: [],
    hashBudget: stepBudget,
    scans: [],
    scanBudget: 0,
    deadlocks: { found: new Map(), validUntil: -Infinity },
    deadlockSearch: undefined,
  };
}

/** Runs a read now if the budget allows it, and otherwise in a later step. */
export function runOrDeferRead({ deferred }: ReadsState, arrivedAt: number, task: Task): void {
  runOrDefer(deferred, arrivedAt, task);
}

/** Drops a local read without a response. */
export function cancelRead({ open }: ReadsState, id: CallId): void {
  open.delete(id);
}
