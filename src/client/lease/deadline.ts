/**
 * The safe deadline limits how long a client may act as the holder (rule 1 in `lease.proto`). The leader expires a
 * lease TTL + 1 % + 100 ms after the last call arrived. The client stops TTL − 1 % − max(50 ms, 2 %) after it sent that
 * call. So the client stops first, as long as both clocks run within 1 % of the true rate.
 */
import { CLOCK_DRIFT } from '../../base/limits.js';
import { MIN_MARGIN_MS } from '../../base/protocol-times.js';
import { elapsedMs, type Moment } from '../clock.js';

/** The margin as a fraction of the TTL. */
const MARGIN = 0.02;

/** Returns how long a confirmed call keeps a lease safe, in milliseconds from just before the call was sent. */
export function safeMs(ttlMs: number): number {
  return ttlMs - ttlMs * CLOCK_DRIFT - Math.max(MIN_MARGIN_MS, ttlMs * MARGIN);
}

/**
 * Returns the milliseconds until the safe deadline, or a value of at most 0 if it has passed. `sentAt` is the send time
 * of the last attempt that got a `granted` or `live` response. The leader confirms the lease again for each attempt, so
 * the client need not count from an earlier attempt of the same request.
 */
export function leftMs(sentAt: Moment, ttlMs: number, now: Moment): number {
  return safeMs(ttlMs) - elapsedMs(sentAt, now);
}
