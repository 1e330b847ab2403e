/**
 * Every member counts a checkpoint's remaining time from the moment at which it applies the entry. That moment is after
 * the proposal, so the member's deadline is never earlier than the leader's. A member that is elected later therefore
 * loses no time, however often the leader changes. The deadlines are not stored, so a restart counts from the election.
 */
import type { Command } from '../../lease/commands.js';
import { liveLease } from '../../lease/lookup.js';
import type { Applied } from '../../lease/types.js';
import type { Context } from '../state.js';

/** Updates the deadlines after an entry was applied. */
export function trackCheckpoints(context: Context, command: Command | undefined, { ended }: Applied): void {
  const { checkpointDeadlines: deadlines, lease, time } = context;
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
