/** Starts scrubs, and a leader's work for repairs. A rewrite starts at the end of a step. */
import { type Context, EVERY_TICK } from '../state.js';
import { lookForRepairs } from './peers.js';
import { scrubIfDue } from './scrub.js';
import { hasBadDisk } from './state.js';
import { resignIfDamaged } from './step-aside.js';

export function tick(context: Context): void {
  scrubIfDue(context);
  const { leadership } = context;
  if (leadership?.ready === undefined) return;
  resignIfDamaged(context, leadership);
  lookForRepairs(context, leadership);
}

export function dueAt({ repair, leadership, options }: Context): number {
  if (hasBadDisk(repair)) return EVERY_TICK;
  const looks = options.autoRepair === true && leadership?.ready !== undefined;
  return Math.min(repair.scrubAt ?? EVERY_TICK, looks ? leadership.repair.lookAt : Infinity);
}
