/** Ends the leases and the grant freeze when they are due. */
import { serveWaiting } from '../leader/dispatch.js';
import { proposeInternal } from '../leader/propose.js';
import { grantsBlocked } from '../revisions/state.js';
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { grantFreezeEnded } from '../waiters/queue.js';
import { startInheritedTimers } from './clock.js';
import { proposeDue } from './propose-due.js';
import { freezeLeftMs } from './tracking.js';

export function tick(context: Context, leadership: Leadership): void {
  startInheritedTimers(leadership.expiry.clock, context.options.timersPerTick);
  if (!grantsBlocked(leadership.revisions)) proposeDue(context, leadership);
  if (context.lease.grantsFrozen && !leadership.expiry.endFreezeProposed && freezeLeftMs(context) <= 0) {
    const resume = (): void => {
      if (!context.lease.grantsFrozen) grantFreezeEnded(context, leadership);
      serveWaiting(context, leadership);
    };
    const command = { type: 'endFreeze', term: leadership.term } as const;
    leadership.expiry.endFreezeProposed = proposeInternal(context, leadership, command, { resume }) !== undefined;
  }
}

export function dueAt({ lease }: Context, { expiry: { clock, beforeTransfer } }: Leadership): number {
  if (lease.grantsFrozen || beforeTransfer !== undefined || clock.inherited !== undefined) return EVERY_TICK;
  return clock.queue.first?.queuedAt ?? Infinity;
}
