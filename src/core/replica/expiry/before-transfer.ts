/**
 * Checkpoints leases and holds before a planned leadership transfer. The next leader gives a full TTL to each lease
 * without a checkpoint, so frequent transfers would otherwise keep a dead holder's lease alive for ever.
 *
 * A lease that this leader renewed recently is left out, because its holder is probably alive. If the holder has died,
 * the next leader sees no renewal, and checkpoints the lease before its own transfer.
 */
import { liveLeases } from '../../lease/lookup.js';
import { checkpointHolds, domainsWithHolds } from '../holds/elapsed.js';
import { grantsBlocked } from '../revisions/state.js';
import type { Context, Leadership } from '../state.js';
import { type LeaseTimer, timerOf } from './clock.js';
import { leaseBudget, proposeCheckpoints, proposeDue } from './propose-due.js';

/** A renewal is recent within this share of the TTL. The bundled client renews every third of the TTL. */
const RECENT_FRACTION = 0.4;

/** Runs `transfer` once the checkpoints are appended, and at the latest after a maximum election timeout. */
export function checkpointBefore(context: Context, leadership: Leadership, transfer: () => void): void {
  if (leadership.ready === undefined) {
    transfer();
    return;
  }
  leadership.expiry.beforeTransfer ??= {
    leases: liveLeases(context.lease)[Symbol.iterator](),
    holds: domainsWithHolds(context),
    until: context.time.nowMs + context.options.electionMaxMs,
    transfers: [],
  };
  leadership.expiry.beforeTransfer.transfers.push(transfer);
}

/** Checkpoints the next leases, and starts the transfer after the last one. Called at the end of each step. */
export function continueCheckpoints(context: Context, leadership: Leadership): void {
  const { ready, revisions } = leadership;
  const { beforeTransfer } = leadership.expiry;
  if (beforeTransfer === undefined || ready === undefined) return;
  const { nowMs } = context.time;
  if (nowMs < beforeTransfer.until) {
    if (grantsBlocked(revisions)) return;
    const timers: LeaseTimer[] = [];
    const limit = leaseBudget(leadership);
    let done = false;
    for (let visits = 0; !done && timers.length < limit && visits <= context.options.timersPerTick; visits++) {
      const next = beforeTransfer.leases.next();
      if (next.done === true) done = true;
      else {
        const timer = timerOf(leadership.expiry.clock, next.value);
        if (needsCheckpoint(timer, ready.since, nowMs)) timers.push(timer);
      }
    }
    proposeCheckpoints(context, leadership, timers, true);
    const holdsDone = checkpointHolds(context, leadership, beforeTransfer.holds, true);
    if (!done || !holdsDone) return;
  }
  // A term may be shorter than a tick, and must still end the leases that are due.
  proposeDue(context, leadership);
  leadership.expiry.beforeTransfer = undefined;
  for (const transfer of beforeTransfer.transfers) transfer();
}

/** A lease that is due gets an Expire instead. A Checkpoint would raise its version, and so cancel that Expire. */
function needsCheckpoint(timer: LeaseTimer, readySince: number, nowMs: number): boolean {
  if (timer.expiring !== undefined || timer.deadline <= nowMs) return false;
  return timer.renewedAt <= readySince || nowMs - timer.renewedAt >= RECENT_FRACTION * timer.ttlMs;
}
