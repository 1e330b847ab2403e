/** Tells the driver whether this node serves calls, and when it has stopped. */
import { lastIndex, leaderOf, stableIndex } from '../../raft/view.js';
import { awaitsFirstConfirmation } from '../access/state.js';
import { transferBeforeStop } from '../membership/leader-transfer.js';
import { hasOpenCalls } from '../routing/state.js';
import type { Context } from '../state.js';
import { endWatchers, stoppingWatch } from '../watch/subscriptions.js';

/** How long a stopping node waits for its leadership transfer and its open calls, in maximum election timeouts. */
const STOP_WAITS = 2;

/**
 * Reports changes of this node's health. It can serve if it is a ready leader or knows the leader, has had its access rules
 * confirmed, and is not stopping.
 */
export function reportServing(context: Context): void {
  const leader = leaderOf(context.raft)?.node;
  const leads = leader === context.options.self.node;
  const serving =
    context.health.stopping === undefined &&
    leader !== undefined &&
    !awaitsFirstConfirmation(context.access) &&
    (!leads || context.leadership?.ready !== undefined);
  if (context.health.serving?.serving === serving && context.health.serving.leader === leader) return;
  context.health.serving = { serving, leader };
  context.out.push({ type: 'serving', serving, leader });
}

/** Begins the shutdown: transfers leadership and ends the watches. */
export function startStopping(context: Context): void {
  const { health, leadership, time } = context;
  if (health.stopping !== undefined) return;
  const stopping = { since: time.nowMs, transferring: leadership !== undefined, done: false };
  health.stopping = stopping;
  if (leadership !== undefined) transferBeforeStop(context, leadership, () => (stopping.transferring = false));
  endWatchers(context, stoppingWatch(context));
}

/** Emits `stopped` once the transfer and the open calls have ended, or the wait for them has timed out. */
export function stopWhenIdle(context: Context): void {
  const { options, time } = context;
  const { stopping } = context.health;
  if (stopping === undefined || stopping.done) return;
  // The transfer is complete only when the next leader has committed an entry. At step-down this node's vote may still be
  // needed, and without its disk, a slow one would delay each of the new leader's first writes.
  const hasSuccessor = context.leadership === undefined && leaderOf(context.raft) !== undefined;
  if (hasSuccessor && context.appliedTerm === context.raft.hard.term) stopping.transferring = false;
  // A leader without a successor is the only member that has its last checkpoints.
  const saved = context.leadership === undefined || stableIndex(context.raft) === lastIndex(context.raft);
  const idle = saved && !stopping.transferring && !hasOpenCalls(context.routing);
  if (!idle && time.nowMs - stopping.since < STOP_WAITS * options.electionMaxMs) return;
  stopping.done = true;
  context.out.push({ type: 'stopped' });
}
