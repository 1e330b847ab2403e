/** Decides which clients are suspected of having died. See docs/internals/lifelines.md. */
import { LIFELINE_REPORT_MS, type LifelineCall, lifelineKey } from '../../../base/lifeline.js';
import { NODE_LIFELINE_SETTLE_MS } from '../../../base/protocol-times.js';
import { liveLease } from '../../lease/lookup.js';
import { timersOfLifeline } from '../expiry/tracking.js';
import { ownerOf } from '../leader/propose.js';
import { reject, respond } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { setDue } from '../timer-wheel.js';
import { addWitness, clearSuspect, forget, KEEP_MS, type Lifeline, type Route } from './state.js';

/** A survivor voids the reports of its route for this long, because other nodes may still report the same break. */
const PARDON_MS = 1_000;
const REPLACED = 'this lifeline has ended, or another stream has replaced it; use a higher number for each attempt';

/** Handles one step of a lifeline. */
export function serveLifeline(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  call: LifelineCall,
): void {
  const lifeline = highestOf(context, leadership, lifelineKey(call.id, ownerOf(request)), call);
  const isCurrent = lifeline.number === call.number && lifeline.closedAt === undefined;
  if (call.step === 'opened') {
    acquit(context, leadership, lifeline);
    if (call.resumed) pardon(context, leadership, lifeline.route);
  }
  if (call.step === 'closed') {
    if (isCurrent) suspect(context, leadership, lifeline, request);
    respond(context, request, { type: 'lifeline' });
  } else if (!isCurrent) reject(context, request, 'REQUEST_ID_REUSED', REPLACED);
  else if (call.step === 'opened') respond(context, request, { type: 'lifeline' });
  else {
    dismissWitness(context, lifeline);
    // The time before a route's first witness is no part of a grace.
    if (lifeline.route.witnesses.size === 0) delayGrace(lifeline.route, context.time.nowMs);
    addWitness(leadership.lifelines, lifeline, request);
  }
}

/** Acquits a suspect that acquires or renews. */
export function noteSignOfLife(context: Context, leadership: Leadership, request: LeaderRequest): void {
  const { call, arrivedAt } = request;
  const { troubled, byKey } = leadership.lifelines;
  if (troubled.size === 0 || (call.type !== 'renew' && call.type !== 'acquire')) return;
  const named = call.type === 'renew' ? call.leases.map((ref) => liveLease(context.lease, ref)) : [call];
  for (const each of named) {
    const lifeline = each?.lifelineId && byKey.get(lifelineKey(each.lifelineId, ownerOf(request)));
    if (lifeline && isAfterClose(lifeline, arrivedAt)) acquit(context, leadership, lifeline);
  }
}

/** A call right after the close may have been sent before the death. */
function isAfterClose({ closedAt = Infinity, reportTookMs = 0 }: Lifeline, arrivedAt = -Infinity): boolean {
  return arrivedAt > closedAt - reportTookMs + NODE_LIFELINE_SETTLE_MS;
}

/** Returns the record of the highest attempt. A higher number replaces the record, and so ends its suspicion. */
function highestOf(context: Context, leadership: Leadership, key: string, call: LifelineCall): Lifeline {
  const { lifelines: state } = leadership;
  const known = state.byKey.get(key);
  if (known !== undefined && known.number >= call.number) return known;
  const route = state.routes.get(call.route) ?? newRoute(call.route);
  route.lifelines++;
  state.routes.set(route.name, route);
  if (known !== undefined) {
    acquit(context, leadership, known);
    dismissWitness(context, known);
    forget(state, known);
  }
  const { number } = call;
  const lifeline = {
    key,
    number,
    route,
    witness: undefined,
    closedAt: undefined,
    dueAt: Infinity,
    bucketEntry: undefined,
  };
  state.byKey.set(key, lifeline);
  setDue<Lifeline>(state.due, lifeline, context.time.nowMs + KEEP_MS);
  return lifeline;
}

function newRoute(name: string): Route {
  return {
    name,
    lifelines: 0,
    witnesses: new Map(),
    suspects: new Map(),
    pardonedUntil: -Infinity,
    countedUntil: -Infinity,
  };
}

function suspect(context: Context, leadership: Leadership, lifeline: Lifeline, report: LeaderRequest): void {
  const { nowMs } = context.time;
  const { route } = lifeline;
  dismissWitness(context, lifeline);
  lifeline.closedAt = nowMs;
  lifeline.reportTookMs = Math.max(0, LIFELINE_REPORT_MS - (report.longPollUntil - nowMs));
  setDue(leadership.lifelines.due, lifeline, nowMs + KEEP_MS);
  route.suspects.set(lifeline, { witnessedMs: 0, lookAtMs: 0, creditedMs: 0 });
  leadership.lifelines.troubled.add(route);
  const timers = [...(timersOfLifeline(leadership, lifeline.key) ?? [])];
  if (timers.length > 0) {
    context.meter?.lifeline('suspected');
    // While the closes of a failed proxy still arrive, the remaining witnesses prove nothing.
    delayGrace(route, nowMs + NODE_LIFELINE_SETTLE_MS);
  }
  if (nowMs < route.pardonedUntil || timers.some(({ heardAt }) => isAfterClose(lifeline, heardAt)))
    acquit(context, leadership, lifeline);
}

function delayGrace(route: Route, until: number): void {
  route.countedUntil = Math.max(route.countedUntil, until);
}

/** A client has survived a break, so the route's other suspects may be alive too, but paused. */
function pardon(context: Context, leadership: Leadership, route: Route): void {
  route.pardonedUntil = context.time.nowMs + PARDON_MS;
  for (const lifeline of route.suspects.keys()) acquit(context, leadership, lifeline);
}

function acquit({ meter }: Context, leadership: Leadership, lifeline: Lifeline): void {
  if (clearSuspect(leadership.lifelines, lifeline) && timersOfLifeline(leadership, lifeline.key) !== undefined)
    meter?.lifeline('pardoned');
}

function dismissWitness(context: Context, { witness }: Lifeline): void {
  if (witness !== undefined) reject(context, witness, 'REQUEST_ID_REUSED', REPLACED);
}
