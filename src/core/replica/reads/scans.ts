/**
 * Schedules the Lists that have a query. They share one budget, which only a tick renews, so any number of them takes a
 * bounded part of a step and of the node's time. They take turns, so a short one does not wait for a long one to end.
 */
import { readCost } from '../step-budget.js';
import type { Context } from '../state.js';
import { recentDeadlocks } from './query.js';
import type { Scan } from './state.js';

export const MAX_SCANS = 32;
/** The message for a scan that {@link startScan} rejects. */
export const TOO_MANY_SCANS = `${MAX_SCANS} sorted, filtered or detailed lists are already running; retry later`;
/** The budget of a tick, as a share of the budget of a step. */
const BUDGET_SHARE = 1 / 4;

/** Returns false if too many scans are running. */
export function startScan(context: Context, scan: Scan): boolean {
  if (context.reads.scans.length >= MAX_SCANS) return false;
  context.reads.scans.push(scan);
  advanceScans(context);
  return true;
}

/** Renews the budget, less the debt of a large response, and spends it. */
export function resumeScans(context: Context): void {
  const { reads, options } = context;
  reads.scanBudget = Math.min(0, reads.scanBudget) + options.stepBudget * BUDGET_SHARE;
  advanceScans(context);
}

function advanceScans(context: Context): void {
  const { reads } = context;
  while (reads.scanBudget > 0) {
    const scan = reads.scans.shift();
    if (scan === undefined) {
      // The search outlives its callers. One that takes longer than their deadlines would otherwise never finish.
      if (reads.deadlockSearch === undefined) return;
      for (const cost of recentDeadlocks(context)) {
        reads.scanBudget -= cost;
        if (reads.scanBudget <= 0) break;
      }
      return;
    }
    if (!scan.isOpen()) continue;
    let step = scan.steps.next();
    while (step.done !== true) {
      reads.scanBudget -= step.value;
      if (reads.scanBudget <= 0) break;
      step = scan.steps.next();
    }
    if (step.done !== true) reads.scans.push(scan);
    else {
      reads.scanBudget -= readCost(step.value);
      scan.respond(step.value);
    }
  }
}
