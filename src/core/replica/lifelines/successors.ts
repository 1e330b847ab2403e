/**
 * Delays the denial of an Acquire whose wait would end before a suspect's grace. Its client may be the route's only
 * witness. If it left at once, the grace would start over for every later run. See docs/internals/lifelines.md.
 */
import type { AcquireCall } from '../../../base/api.js';
import { lifelineKey } from '../../../base/lifeline.js';
import { NODE_SUCCESSOR_DELAY_MS, NODE_SUCCESSOR_RETRY_MS } from '../../../base/protocol-times.js';
import { blockingLeases, liveLease } from '../../lease/lookup.js';
import { targetFor } from '../../lease/shares.js';
import type { Lease } from '../../lease/types.js';
import { ownerOf } from '../leader/propose.js';
import { reject } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { graceLeftMs, KEEP_MS, lifelineOf, type LifelinesLeaderState, suspicionOf } from './state.js';

/** The time from the end of a grace to the commit of its Expire, on a busy leader. */
const EXPIRY_MS = 500;
/** A leader that is later than this has used up the client's time for a retry. */
const LATE_MS = 50;
/** The leader asks for a retry this much earlier than it must, so that a stall does not turn the retry into a denial. */
const STALL_MS = 500;
/** An attempt is still delayed for this long, which limits the rate of retries. */
const MIN_DELAY_MS = 100;
const RETRY = "the holder's crash grace is about to end; retry to get its lease";

/** Returns whether the new request is delayed. `resume` then starts it again, unless its client is told to retry. */
export function delaySuccessor(
  context: Context,
  { lifelines: state }: Leadership,
  request: LeaderRequest,
  call: AcquireCall,
  resume: () => void,
): boolean {
  if (state.troubled.size === 0 || targetFor(context.lease, call) !== undefined) return false;
  const next = hurryGraces(context, state, request, call);
  if (next === undefined || outlasts(call, next.leftMs)) return false;

  const { nowMs } = context.time;
  const denyAt = state.denyAt.get(call.requestId) ?? nowMs + NODE_SUCCESSOR_DELAY_MS;
  // The leader does not know the client's own time limit, but the deadline of this attempt is a lower bound. So a client
  // that is told to retry has the time for it, and its last, shorter attempt gets the denial.
  const retryBy = request.longPollUntil - NODE_SUCCESSOR_RETRY_MS;
  if (nowMs + next.leftMs >= denyAt || nowMs >= retryBy) return false;
  const earlyAt = Math.max(nowMs + MIN_DELAY_MS, retryBy - STALL_MS);
  const retryAt = Math.min(earlyAt, retryBy);
  state.denyAt.set(call.requestId, denyAt);
  state.successors.push({ request, lease: next.lease, denyAt, retryAt, retryBy, resume });
  return true;
}

/** Lets the unwitnessed time count for the suspects that block the call, and returns the lease that will end first. */
function hurryGraces(
  context: Context,
  state: LifelinesLeaderState,
  request: LeaderRequest,
  call: AcquireCall,
): { readonly lease: Lease; readonly leftMs: number } | undefined {
  // The caller's lifeline may still be opening, and then its route is unknown.
  const own = call.lifelineId && state.byKey.get(lifelineKey(call.lifelineId, ownerOf(request)));
  let next;
  for (const lease of blockingLeases(context.lease, call.domain)) {
    const lifeline = lifelineOf(state, lease);
    const suspicion = suspicionOf(lifeline);
    if (lifeline?.closedAt === undefined || suspicion === undefined) continue;
    if (own === lifeline || (own && own.route !== lifeline.route)) continue;
    if (!outlasts(call, graceLeftMs(suspicion, lease)))
      suspicion.creditedMs = context.time.nowMs - lifeline.closedAt - suspicion.witnessedMs;
    const leftMs = graceLeftMs(suspicion, lease);
    if (next === undefined || leftMs < next.leftMs) next = { lease, leftMs };
  }
  return next;
}

function outlasts({ waitMs }: AcquireCall, leftMs: number): boolean {
  return waitMs >= leftMs + EXPIRY_MS;
}

/** Continues the delayed requests whose holder has been replaced or acquitted, or whose time is up. */
export function releaseSuccessors(context: Context, { lifelines: state }: Leadership): void {
  const { nowMs } = context.time;
  for (const successor of state.successors.splice(0)) {
    const { request, lease, denyAt, retryAt, retryBy, resume } = successor;
    if (request.done) continue;
    const isSuspect = suspicionOf(lifelineOf(state, lease)) !== undefined;
    const isDecided = !isSuspect || liveLease(context.lease, lease) === undefined;
    if (isDecided || nowMs >= Math.min(denyAt, retryBy + LATE_MS)) resume();
    // Released clients retry this reason promptly, and do not blame the node.
    else if (nowMs >= retryAt) reject(context, request, 'OVERLOADED', RETRY);
    else state.successors.push(successor);
  }
  // The entries are in the order of their times.
  for (const [requestId, denyAt] of state.denyAt) {
    if (nowMs < denyAt + KEEP_MS) break;
    state.denyAt.delete(requestId);
  }
}
