/** Ends the cool-downs and checkpoints the holds that are due. */
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { nextDueAt } from '../timer-wheel.js';
import { scanCoolDowns } from './cool-down.js';
import { checkpointHolds, MIN_CHECKPOINT_MS } from './elapsed.js';

/** The pause grows with the number of holds, which bounds the share of the CPU that scans take. */
const PAUSE_PER_HOLD_MS = 0.1;

export function tick(context: Context, leadership: Leadership): void {
  scanCoolDowns(context, leadership);
  const { scan } = leadership.holds;
  const { starts } = context.holds;
  if (starts.size === 0 || context.time.nowMs < scan.dueAt) return;
  scan.domains ??= starts.keys();
  if (!checkpointHolds(context, leadership, scan.domains, false)) return;
  scan.domains = undefined;
  scan.dueAt = context.time.nowMs + Math.max(MIN_CHECKPOINT_MS, PAUSE_PER_HOLD_MS * starts.size);
}

export function dueAt(context: Context, { holds }: Leadership, horizon: number): number {
  if (holds.inheritedCoolDowns !== undefined) return EVERY_TICK;
  return Math.min(
    nextDueAt(holds.coolDownsDue, horizon),
    context.holds.starts.size === 0 ? Infinity : holds.scan.dueAt,
  );
}
