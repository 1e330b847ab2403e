/**
 * Keeps the polls of all waiters within a budget. The slack follows from the replicated state, so a new leader allows
 * for the slack that its predecessor gave.
 */
import { MAX_LONG_POLL_MS, POLL_SHARE } from '../../../base/limits.js';
import { POLL_TIMEOUT_MS } from '../../../base/protocol-times.js';
import type { Waiter } from '../../lease/types.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Context } from '../state.js';
import type { TrackedWaiter } from './state.js';

/** Among many waiters, polls end together at this interval, in milliseconds. A wake-up costs more than a poll. */
const POLL_BATCH_MS = 200;

/**
 * Returns the extra time for a waiter's next poll and for its reconnection, in whole milliseconds. A waiter can be absent
 * for this long after a fault, so the TTL is the limit: the program has accepted that delay for a takeover.
 */
export function slackMs({ lease, options }: Context, { ttlMs }: Waiter): number {
  const pollMs = (1_000 * lease.counts.waiters) / options.pollsPerSecond;
  const neededMs = pollMs / POLL_SHARE - POLL_TIMEOUT_MS;
  return Math.floor(Math.max(0, Math.min(neededMs, ttlMs, MAX_LONG_POLL_MS)));
}

/** Returns when the waiter's poll gets `queued`. */
export function pollEnd(
  context: Context,
  { waiter, waitUntil }: TrackedWaiter,
  { arrivedAt, longPollUntil }: LeaderRequest,
): number {
  // A wait that ends within the poll must get `wait_over`.
  if (waitUntil <= longPollUntil) return longPollUntil;
  const isBatched = longPollUntil - arrivedAt >= 5 * POLL_BATCH_MS && slackMs(context, waiter) > 0;
  return isBatched ? Math.floor(longPollUntil / POLL_BATCH_MS) * POLL_BATCH_MS : longPollUntil;
}

/** Returns how long a waiter keeps its position without an open call, in milliseconds. */
export function graceMs(context: Context, waiter: Waiter): number {
  return context.options.waiterGraceMs + slackMs(context, waiter);
}
