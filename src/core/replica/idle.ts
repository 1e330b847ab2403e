/**
 * Finds the ticks that have nothing to do, so that an idle node can sleep through them. Waking up for every tick costs
 * more CPU than all the other work of an idle node.
 *
 * Elections, heartbeats, expiry and call deadlines fall on the same tick as without sleep. Work for which a part
 * reports no due time, such as a watcher's progress message, waits at most for the longest sleep.
 */
import { assert } from '../../base/assert.js';
import { idleTicks } from '../raft/idle.js';
import { step } from '../raft/raft.js';
import { PARTS } from './parts.js';
import type { Context } from './state.js';

/** The longest sleep, as a share of the minimum election timeout. The watchdog must not take a sleep for a stall. */
const MAX_SLEEP_FRACTION = 1 / 4;

/** Returns the time from the last step to the first tick that may have work, or 0 if the next tick may. */
export function idleMs(context: Readonly<Context>): number {
  const { lastTickAt, time, options } = context;
  // A node whose tick is overdue may just have resumed from a pause, and must not count that time.
  if (lastTickAt === undefined || time.nowMs - lastTickAt >= options.tickMs) return 0;
  const ticks = skippableTicks(context, lastTickAt);
  return ticks === 0 ? 0 : lastTickAt + (ticks + 1) * options.tickMs - time.nowMs;
}

/**
 * Counts the ticks that the node slept through until `nowMs`. It must precede the step that ends the sleep. Otherwise
 * those ticks would count as time after that step's messages, and shorten the election timeout.
 */
export function skipIdleTicks(context: Context, nowMs: number): void {
  const { lastTickAt, options, raft } = context;
  if (lastTickAt === undefined || nowMs - lastTickAt < options.tickMs) return;
  const ticks = Math.min(Math.floor((nowMs - lastTickAt) / options.tickMs), skippableTicks(context, lastTickAt));
  for (let i = 0; i < ticks; i++) assert(step(raft, { type: 'tick' }).length === 0, 'a skipped tick had an effect');
  context.lastTickAt = lastTickAt + ticks * options.tickMs;
}

function skippableTicks(context: Readonly<Context>, lastTickAt: number): number {
  const { options } = context;
  let dueAt = lastTickAt + options.electionMinMs * MAX_SLEEP_FRACTION;
  for (const part of PARTS) {
    dueAt = Math.min(dueAt, part.dueAt(context, dueAt));
    if (dueAt <= lastTickAt) return 0;
  }
  // A tick is delivered a little after its time, so the last tick before `dueAt` may already find the work due.
  const ticks = Math.floor((dueAt - lastTickAt) / options.tickMs) - 1;
  return Math.max(0, Math.min(ticks, idleTicks(context.raft)));
}
