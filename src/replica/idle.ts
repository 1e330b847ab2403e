/**
 * Finds the ticks that have nothing to do, so that an idle node can sleep through them. Waking up for every tick costs
 * more CPU than all the other work of an idle node.
 *
 * Elections, heartbeats, expiry and call deadlines fall on the same tick as without sleep. Work that is not listed here,
 * such as a watcher's progress message, waits at most for the longest sleep.
 */
import { assert } from '../base/assert.js';
import { idleTicks } from '../raft/idle.js';
import { step } from '../raft/raft.js';
import { leaderOf } from '../raft/view.js';
import { waitingSince } from './requests/pacing.js';
import { CHECK_EVERY_MS } from './revisions/clocks.js';
import type { Context, Leadership } from './state.js';
import { nextDueAt } from './timer-wheel.js';

/** The longest sleep, as a share of the minimum election timeout. The watchdog must not take a sleep for a stall. */
const MAX_SLEEP_SHARE = 1 / 4;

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
  if (isBusy(context)) return 0;
  const { leadership, options } = context;
  const horizon = lastTickAt + options.electionMinMs * MAX_SLEEP_SHARE;
  const dueAt = Math.min(
    nextDueAt(context.callsDue, horizon),
    leadership === undefined ? horizon : leaderDueAt(leadership, horizon),
    leadership === undefined || context.holdStarts?.size === 0 ? horizon : leadership.holdScan.dueAt,
  );
  // A tick is delivered a little after its time, so the last tick before `dueAt` may already find the work due.
  const ticks = Math.floor((dueAt - lastTickAt) / options.tickMs) - 1;
  return Math.max(0, Math.min(ticks, idleTicks(context.raft)));
}

/** Whether some work continues at every tick or step. */
function isBusy(context: Readonly<Context>): boolean {
  const { leadership, watchdog, localReads } = context;
  const leader = leaderOf(context.raft);
  return (
    context.snapshots.dirtySince !== undefined ||
    watchdog.writes.size > 0 ||
    watchdog.stalled ||
    leader === undefined ||
    context.peers.get(leader.node)?.silentSince !== undefined ||
    context.stopping !== undefined ||
    context.incoming !== undefined ||
    context.transfers.length > 0 ||
    context.watching.due.size > 0 ||
    localReads.open.size > 0 ||
    waitingSince(context.reads) < Infinity ||
    (leadership !== undefined && (context.lease.holding || isLeaderBusy(leadership)))
  );
}

function isLeaderBusy(leadership: Leadership): boolean {
  const { clock, waits, holderCalls, largeRenewals, otherCalls } = leadership;
  return (
    leadership.ready === undefined ||
    leadership.revisions.wantedSince !== undefined ||
    leadership.beforeTransfer !== undefined ||
    clock.inherited !== undefined ||
    leadership.inheritedCoolDowns !== undefined ||
    waits.found !== undefined ||
    waits.unoffered.size > 0 ||
    leadership.memberWork.length > 0 ||
    Math.min(waitingSince(holderCalls), waitingSince(largeRenewals), waitingSince(otherCalls)) < Infinity
  );
}

/** Returns the time of the leader's first timer or clock comparison, or `horizon` if that is earlier. */
function leaderDueAt({ clock, waits, coolDownsDue, revisions }: Leadership, horizon: number): number {
  return Math.min(
    clock.queue.first?.queuedAt ?? horizon,
    nextDueAt(waits.due, horizon),
    nextDueAt(coolDownsDue, horizon),
    revisions.checkedAt + CHECK_EVERY_MS,
  );
}
