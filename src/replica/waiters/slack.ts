/**
 * Keeps the polls of all waiters within a budget. The slack follows from the replicated state, so a new leader allows
 * for the slack that its predecessor gave.
 */
import { MAX_LONG_POLL_MS, POLL_SHARE, POLL_TIMEOUT_MS } from '../../base/limits.js';
import type { Waiter } from '../../lease/types.js';
import type { Context } from '../state.js';

/**
 * Returns the extra time for a waiter's next poll and for its reconnection, in whole milliseconds. No poll outlasts half
 * the TTL, because the safe deadline of its grant counts from its start.
 */
export function slackMs({ lease, options }: Context, { ttlMs }: Waiter): number {
  const pollMs = (1_000 * lease.counts.waiters) / options.pollsPerSecond;
  return Math.floor(Math.max(0, Math.min(pollMs / POLL_SHARE - POLL_TIMEOUT_MS, ttlMs / 2, MAX_LONG_POLL_MS)));
}

/** Returns how long a waiter keeps its position without an open call, in milliseconds. */
export function graceMs(context: Context, waiter: Waiter): number {
  return context.options.waiterGraceMs + slackMs(context, waiter);
}
