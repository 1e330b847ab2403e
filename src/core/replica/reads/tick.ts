/** Continues the state hash, the scans and the deferred reads. */
import { resumeDeferred, waitingSince } from '../step-budget.js';
import { type Context, EVERY_TICK } from '../state.js';
import { advanceHash } from './local.js';
import { resumeScans } from './scans.js';

export function tick(context: Context): void {
  context.reads.hashBudget = context.options.stepBudget;
  advanceHash(context);
  resumeScans(context);
}

export function dueAt({ reads }: Context): number {
  const isScanning = reads.scans.length > 0 || reads.deadlockSearch !== undefined;
  return reads.open.size > 0 || isScanning || waitingSince(reads.deferred) < Infinity ? EVERY_TICK : Infinity;
}

/** Runs the reads for which earlier steps had no budget. */
export function resumeReads({ reads }: Context): void {
  resumeDeferred(reads.deferred);
}
