/** Tells operators and denied clients why a lease with a crash grace has not ended. */
import type { LeaseView } from '../../../base/api.js';
import { lifelineKey, type LifelineState, type LifelineStatus } from '../../../base/lifeline.js';
import { roughDuration } from '../../../base/rough-duration.js';
import type { Lease } from '../../lease/types.js';
import { ownerOf } from '../leader/propose.js';
import type { LeaderRequest } from '../leader/state.js';
import { leaseView } from '../reads/views.js';
import type { Context } from '../state.js';
import { graceLeftMs, lifelineOf, type LifelinesLeaderState, type Route, suspicionOf } from './state.js';
import { hasLiveWitness } from './witnesses.js';

const WAITS_FOR_TTL = 'A dead holder keeps the lease until its TTL ends.';

/** Returns the public fields of a lease, and the status of its lifeline if it has one. `denied` is an Acquire that it blocks. */
export function explainedLeaseView(context: Context, lease: Lease, denied?: LeaderRequest): LeaseView {
  const { crashGraceMs } = lease;
  const view = leaseView(lease);
  return crashGraceMs === undefined ? view : { ...view, lifeline: statusOf(context, lease, crashGraceMs, denied) };
}

function statusOf(context: Context, lease: Lease, crashGraceMs: number, denied?: LeaderRequest): LifelineStatus {
  const { leadership, time } = context;
  const lifeline = leadership && lifelineOf(leadership.lifelines, lease);
  const closedForMs = Math.round(time.nowMs - (lifeline?.closedAt ?? time.nowMs) + (lifeline?.reportTookMs ?? 0));
  const status = (state: LifelineState, text: string): LifelineStatus => ({
    state,
    crashGraceMs,
    closedAtUnixMs: lifeline?.closedAt === undefined ? 0 : Math.max(1, Math.round(time.unixMs - closedForMs)),
    explanation: `The crash grace is ${crashGraceMs / 1_000}s. ${text}`,
  });

  if (leadership === undefined)
    return status('unspecified', "Only the leader knows the state of the holder's lifeline.");
  if (lifeline?.witness !== undefined) return status('open', "The holder's lifeline is open.");
  if (lifeline?.closedAt === undefined) {
    const missing =
      'The holder has no lifeline, but this leader did not see it close, as after a leader change or a partition.';
    return status('missing', `${missing} ${WAITS_FOR_TTL}`);
  }

  const closed = `The holder's lifeline closed ${roughDuration(closedForMs)} ago`;
  const suspicion = suspicionOf(lifeline);
  if (suspicion === undefined) {
    const doubt = 'but a proxy may have closed it: the holder called afterwards, or another client reconnected.';
    return status('pardoned', `${closed}, ${doubt} ${WAITS_FOR_TTL}`);
  }
  if (!hasLiveWitness(context, lifeline.route)) {
    const witness = "a client with a crash grace and the holder's endpoints and holder role is connected";
    const caller = denied === undefined ? '' : whyNoWitness(leadership.lifelines, lifeline.route, denied);
    return status('unwitnessed', `${closed}. The grace runs only while ${witness}, and none is.${caller}`);
  }
  const left = roughDuration(Math.ceil(graceLeftMs(suspicion, lease)));
  return status('expiring', `${closed}. The lease ends in ${left}, unless the holder returns.`);
}

/** The leader cannot name the endpoints, because a route is a hash of them. */
function whyNoWitness({ byKey }: LifelinesLeaderState, route: Route, request: LeaderRequest): string {
  const { call } = request;
  if (call.type !== 'acquire' || call.lifelineId === undefined) return ' This request has no crash grace.';
  const own = byKey.get(lifelineKey(call.lifelineId, ownerOf(request)));
  if (own === undefined || own.route === route) return " This client's lifeline is not open.";
  return ' This client has another role or other endpoints; even their spelling must match.';
}
