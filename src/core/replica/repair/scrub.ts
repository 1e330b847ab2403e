/** Decides when the store rereads its data. */
import { type Context, log } from '../state.js';
import type { StoreReport } from '../types.js';

/** The pause after a scrub keeps the average rate below this, which is 200 KiB/s. */
const AVERAGE_BYTES_PER_MS = 204.8;
/** Even the largest store is scrubbed at least once a day. */
const MAX_PAUSE_MS = 12 * 3_600_000;

/** Starts a scrub if one is due. A start has just verified the store, so the first scrub follows a pause too. */
export function scrubIfDue(context: Context): void {
  const { repair, options, time } = context;
  repair.scrubAt ??= time.nowMs + (options.scrubPauseMs ?? Infinity);
  if (time.nowMs < repair.scrubAt) return;
  repair.scrubAt = Infinity;
  context.out.push({ type: 'scrub' });
}

/** Handles a scrub that found no damage, and plans the next one. */
export function scrubEnded(context: Context, { bytes, error }: Extract<StoreReport, { type: 'scrubbed' }>): void {
  const { repair, options, time } = context;
  if (error === undefined) repair.cleanScrubs++;
  else log(context, 'warn', 'the data directory could not be checked for damage', { error });
  if (repair.damage !== undefined) return;
  const pauseMs = Math.max(options.scrubPauseMs ?? Infinity, Math.min(bytes / AVERAGE_BYTES_PER_MS, MAX_PAUSE_MS));
  repair.scrubbedAt = time.nowMs;
  repair.scrubAt = time.nowMs + pauseMs;
}

/**
 * Brings the next scrub forward after a snapshot transfer has failed. A follower rejects a record that it cannot decode
 * long before the sender reaches the end of its table, where the digest sum would reveal the damage.
 */
export function scrubSoon({ repair, options }: Context): void {
  if (repair.scrubAt === undefined || repair.scrubAt === Infinity) return;
  repair.scrubAt = Math.min(repair.scrubAt, repair.scrubbedAt + (options.scrubPauseMs ?? Infinity));
}
