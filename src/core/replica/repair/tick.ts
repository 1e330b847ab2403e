/** Starts scrubs, and a leader's work for repairs. A rewrite starts at the end of a step. */
import { type Context, EVERY_TICK } from '../state.js';
import { lookForRepairs } from './peers.js';
import { scrubIfDue } from './scrub.js';
import { isUnfitToLead, resignIfUnfit } from './step-aside.js';

export function tick(context: Context): void {
  scrubIfDue(context);
  const { leadership } = context;
  if (leadership?.ready === undefined) return;
  resignIfUnfit(context, leadership);
  lookForRepairs(context, leadership);
}

export function dueAt(context: Context): number {
  const { repair, leadership, options } = context;
  if (isUnfitToLead(context)) return EVERY_TICK;
  const looks = options.autoRepair === true && leadership?.ready !== undefined;
  return Math.min(repair.scrubAt ?? EVERY_TICK, looks ? leadership.repair.lookAt : Infinity);
}
