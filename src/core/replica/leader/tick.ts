/** The leader's requests have no timers, but a deferred call needs a later step. */
import { resumeDeferred, waitingSince } from '../step-budget.js';
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { holdersWaitingSince } from './state.js';

/** Starts the calls for which earlier steps had no budget. */
export function resumeCalls(leadership: Leadership): void {
  resumeDeferred(leadership.holderCalls);
  resumeDeferred(leadership.largeRenewals);
  resumeDeferred(leadership.otherCalls);
}

export function dueAt({ leadership }: Context): number {
  if (leadership === undefined) return Infinity;
  const deferred = Math.min(holdersWaitingSince(leadership), waitingSince(leadership.otherCalls)) < Infinity;
  return deferred || leadership.ready === undefined ? EVERY_TICK : Infinity;
}
