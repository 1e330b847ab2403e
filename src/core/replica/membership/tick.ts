/** Fails the leadership transfers that have timed out. Membership calls advance at the end of each step. */
import { type Context, EVERY_TICK } from '../state.js';
import { timeOutTransfers } from './leader-transfer.js';

export function tick(context: Context): void {
  if (context.membership.transfers.length > 0) timeOutTransfers(context, ({ until }) => until <= context.time.nowMs);
}

export function dueAt({ membership, leadership }: Context): number {
  return membership.transfers.length > 0 || (leadership?.membership.work.length ?? 0) > 0 ? EVERY_TICK : Infinity;
}
