/**
 * Keeps the deadlines in step with the applied entries.
 *
 * Every member counts a checkpoint's remaining time from the moment at which it applies the entry. That moment is after
 * the proposal, so the member's deadline is never earlier than the leader's. A member that is elected later therefore
 * loses no time, however often the leader changes. The deadlines are not stored, so a restart counts from the election.
 */
import { violation } from '../../../base/assert.js';
import { StringMap } from '../../../base/collections/string-map.js';
import type { Command } from '../../lease/commands.js';
import { liveLease, liveLeases } from '../../lease/lookup.js';
import type { Applied, Lease } from '../../lease/types.js';
import type { PendingEntry } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { deadlineOf, inheritLeases, leaderTtl, type LeaseTimer, startTimer, stopTimer } from './clock.js';

/** Updates the deadlines after an entry was applied. */
export function trackDeadlines(context: Context, command: Command | undefined, { ended }: Applied): void {
  const { expiry, lease, time } = context;
  const deadlines = expiry.checkpointDeadlines;
  expiry.firstAppliedAt ??= time.nowMs;
  if (command?.type === 'checkpoint') {
    for (const key of command.leases) {
      if (liveLease(lease, key) === undefined) continue;
      // No renewal is acknowledged without a ClearCheckpoint, so an earlier checkpoint still holds.
      deadlines.set(key.domain, Math.min(deadlines.get(key.domain) ?? Infinity, time.nowMs + key.leftMs));
    }
  }
  if (deadlines.size === 0) return;
  if (command?.type === 'clearCheckpoint') {
    for (const key of command.leases) if (liveLease(lease, key) !== undefined) deadlines.delete(key.domain);
  }
  for (const each of ended) deadlines.delete(each.lease.domain);
}

/** Handles an installed snapshot. The entries that it skipped may have cleared any of the checkpoints. */
export function forgetCheckpoints({ expiry }: Context): void {
  expiry.checkpointDeadlines = new StringMap();
}

/** Inherits all live leases when the leader becomes ready. */
export function inheritTimers(context: Context, leadership: Leadership): void {
  const { nowMs } = context.time;
  inheritLeases(leadership.expiry.clock, liveLeases(context.lease), nowMs, context.expiry.checkpointDeadlines);
}

/** Stops and starts the leader's timers after an entry. Returns the callbacks that waited for the ended leases. */
export function settleTimers(
  { time: { nowMs }, meter }: Context,
  { expiry }: Leadership,
  applied: Applied,
  pending: PendingEntry | undefined,
): (() => void)[] {
  const released: (() => void)[] = [];
  const command = pending?.command;
  for (const { lease, reason } of applied.ended) {
    const deadline = reason === 'expired' && pending !== undefined ? deadlineOf(expiry.clock, lease) : undefined;
    if (command?.type === 'expire' && command.crashed) meter?.lifeline('expired');
    else if (deadline !== undefined) meter?.expired(nowMs - deadline);
    for (const resume of stopTimer(expiry.clock, lease.domain, lease.token)) released.push(resume);
  }
  // A waiter's TTL starts at the grant, because its call may have arrived long before.
  const from = applied.left.length > 0 ? nowMs : (pending?.request?.arrivedAt ?? nowMs);
  for (const lease of applied.granted) startTimer(expiry.clock, lease, from, leaderTtl(lease.ttlMs));
  if (command?.type === 'expire' || command?.type === 'checkpoint') expiry.leasesInFlight -= command.leases.length;
  if (expiry.leasesInFlight < 0) throw violation`the count of leases in flight is ${expiry.leasesInFlight}`;
  return released;
}

/** Returns the timers of a lifeline's leases, if it has any. An inherited lease counts once it has its timer. */
export function timersOfLifeline({ expiry }: Leadership, key: string): ReadonlySet<LeaseTimer> | undefined {
  return expiry.clock.byLifeline.get(key);
}

/** Returns the whole milliseconds until a live lease expires, or 0 if this node is not a ready leader. */
export function leaseLeftMs({ leadership, time }: Context, lease: Lease): number {
  const deadline = leadership === undefined ? undefined : deadlineOf(leadership.expiry.clock, lease);
  return deadline === undefined ? 0 : Math.max(0, Math.ceil(deadline - time.nowMs));
}

/** Returns the remaining time of the grant freeze. The incarnation began before this process applied any of its entries. */
export function freezeLeftMs({ genesis, time, expiry: { firstAppliedAt = time.nowMs } }: Context): number {
  return genesis.freezeMs - (time.nowMs - firstAppliedAt);
}

/** Reports the remaining time of the grant freeze. Only the leader's count decides it. */
export function grantFreezeAlarm(context: Context): string | undefined {
  if (!context.lease.grantsFrozen || context.leadership === undefined) return undefined;
  const left = Math.max(0, Math.ceil(freezeLeftMs(context)));
  return `grants are frozen for ${left} ms more: the cluster was restored, or bootstrapped with --grant-freeze, because holders from an earlier incarnation may still be active`;
}

/** Whether this leader's EndFreeze is in flight. */
export function isFreezeEnding({ lease }: Context, { expiry }: Leadership): boolean {
  return lease.grantsFrozen && expiry.endFreezeProposed;
}
