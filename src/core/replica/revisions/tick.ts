/** Compares the clocks with each other and with the revision. */
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { advanceAgain } from './advance.js';
import { AGREEMENT_MS, checkClocks, jumpMs } from './clocks.js';
import { checkHeadroom } from './headroom.js';

/** The time between two comparisons of the clocks. */
const CHECK_EVERY_MS = 1_000;

export function tick(context: Context, leadership: Leadership): void {
  followClocks(context, leadership);
  checkHeadroom(context, leadership);
}

export function dueAt(_: Context, { revisions }: Leadership): number {
  return revisions.wantedSince === undefined ? revisions.checkedAt + CHECK_EVERY_MS : EVERY_TICK;
}

/**
 * Compares the clocks once a second. The last Advance was too low if a slow clock has been set since, or a member with a
 * better clock has returned, so the leader then asks for another one.
 */
function followClocks(context: Context, leadership: Leadership): void {
  const { revisions } = leadership;
  const { nowMs } = context.time;
  if (nowMs - revisions.checkedAt < CHECK_EVERY_MS) return;
  revisions.checkedAt = nowMs;
  checkClocks(context, leadership);
  if (jumpMs(context, leadership) > AGREEMENT_MS) advanceAgain(context, leadership);
}
