/** Counts the graces of the suspects, and ends their leases. */
import { leaseOf } from '../../lease/lookup.js';
import type { LeaseTimer } from '../expiry/clock.js';
import { leaseBudget, proposeCrashed } from '../expiry/propose-due.js';
import { timersOfLifeline } from '../expiry/tracking.js';
import { holdersWaitingSince } from '../leader/state.js';
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { nextDueAt, setDue, takeDue } from '../timer-wheel.js';
import { forget, graceLeftMs, KEEP_MS, type Lifeline, startOver, type Suspicion } from './state.js';
import { releaseSuccessors } from './successors.js';
import { hasLiveWitness } from './witnesses.js';

const COUNT_EVERY_MS = 40;
/** One count adds at most this much, so that a stalled leader does not use up a grace. */
const MAX_COUNT_MS = 100;
/** A suspect may get a further lease, and an Expire may have no effect. Its leases are read again after this time. */
const LOOK_AGAIN_MS = 250;

export function tick(context: Context, leadership: Leadership): void {
  const { nowMs } = context.time;
  const { lifelines: state } = leadership;
  for (const lifeline of takeDue(state.due, nowMs)) {
    if (lifeline.witness === undefined && timersOfLifeline(leadership, lifeline.key) === undefined)
      forget(state, lifeline);
    else setDue(state.due, lifeline, nowMs + KEEP_MS);
  }
  if (state.denyAt.size > 0) releaseSuccessors(context, leadership);
  // A deferred call may be the one that acquits a suspect.
  if (state.troubled.size === 0 || nowMs < state.nextCountAt || holdersWaitingSince(leadership) < Infinity) return;
  state.nextCountAt = nowMs + COUNT_EVERY_MS;
  const due: LeaseTimer[] = [];
  for (const route of state.troubled) {
    const from = Math.max(route.countedUntil, nowMs - MAX_COUNT_MS);
    if (route.witnesses.size === 0 || from > nowMs) continue;
    route.countedUntil = nowMs;
    const witnessed = hasLiveWitness(context, route);
    for (const [lifeline, suspicion] of route.suspects) {
      if (witnessed) suspicion.witnessedMs += nowMs - Math.max(from, lifeline.closedAt ?? nowMs);
      else startOver(suspicion);
      if (suspicion.witnessedMs > suspicion.lookAtMs) collectDue(context, leadership, [lifeline, suspicion], due);
    }
  }
  proposeCrashed(context, leadership, due);
}

export function dueAt(_: Context, { lifelines: state }: Leadership, horizon: number): number {
  if (state.successors.length > 0) return EVERY_TICK;
  return Math.min(state.troubled.size > 0 ? state.nextCountAt : Infinity, nextDueAt(state.due, horizon));
}

function collectDue(
  context: Context,
  leadership: Leadership,
  [{ key }, suspicion]: [Lifeline, Suspicion],
  due: LeaseTimer[],
): void {
  let lookAtMs = suspicion.witnessedMs + LOOK_AGAIN_MS;
  for (const timer of timersOfLifeline(leadership, key) ?? []) {
    if (due.length >= leaseBudget(leadership)) return;
    const lease = leaseOf(context.lease, timer.domain);
    const leftMs = lease === undefined ? Infinity : graceLeftMs(suspicion, lease);
    if (leftMs > 0) lookAtMs = Math.min(lookAtMs, suspicion.witnessedMs + leftMs);
    else if (timer.expiring === undefined) due.push(timer);
  }
  suspicion.lookAtMs = lookAtMs;
}
