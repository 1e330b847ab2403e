/**
 * Routes the calls that this node accepted from its clients. Any node accepts any call. It forwards the call to the
 * leader, forwards it again if the leader changes, and parks it while there is no leader. Each call gets one response
 * before its deadline, unless it is cancelled.
 */
import type { Call, ForwardableCall } from '../../../base/api.js';
import { assert, violation } from '../../../base/assert.js';
import { failure, type Failure, type Reason } from '../../../base/errors.js';
import type { NodeId } from '../../../base/ids.js';
import { ACQUIRE_FRACTION, MAX_PARKED_MS } from '../../../base/limits.js';
import { commitIndex, isMember, lastIndex, leaderOf } from '../../raft/view.js';
import { isStopping } from '../health/state.js';
import { serve } from '../leader/dispatch.js';
import { abandon, complete } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import { callFootprint, countCall, overCallLimit } from '../memory/quota.js';
import { takeLocalRead } from '../reads/local.js';
import { cancelRead } from '../reads/state.js';
import { revisionOf } from '../revisions/mapping.js';
import { peerView } from '../peers/state.js';
import { versionProblem } from '../schedules/calls.js';
import { type Context, failed, type Leadership, sendResult } from '../state.js';
import { dropDue, setDue } from '../timer-wheel.js';
import type { CallId, CallResult, Event } from '../types.js';
import { isExtendedPoll, withoutOldGrant } from './extended-poll.js';
import { clientDeadline, type ClientRequest, giveUpAt, longPollUntil, respondBy } from './state.js';

/** The delay before a call is forwarded again after `notLeader` or a lost forwarding stream, in milliseconds. */
const RETRY_FORWARD_MS = 20;

const NEW = { type: 'new' } as const;

/** Calls that a node never retries. After an unknown outcome, the operator should inspect the cluster first. */
const OPERATOR_CALLS: ReadonlySet<Call['type']> = new Set([
  'forceRelease',
  'transferLeadership',
  'changeLimits',
  'changeSemaphore',
  'changeSchedule',
]);

/** Accepts a client's call. Responds to it locally if possible, and otherwise routes it. */
export function acceptCall(context: Context, event: Extract<Event, { type: 'call' }>): void {
  const { id, principal, timeoutMs, call } = event;
  if (context.routing.calls.has(id)) throw violation`call ${id} is already open`;
  if (takeLocalRead(context, id, call)) return;
  if (isStopping(context.health)) {
    const message = `node ${context.options.self.node} is stopping; call another node`;
    failCall(context, id, 'SHUTTING_DOWN', message, 'not-done');
    return;
  }
  const footprint = callFootprint(call);
  const overloaded = overCallLimit(context, call, footprint);
  if (overloaded !== undefined) {
    failCall(context, id, 'OVERLOADED', overloaded, 'not-done');
    return;
  }
  const clientRequest: ClientRequest = {
    id,
    principal,
    call: withSeenRevision(context, call as ForwardableCall),
    acceptedAt: context.time.nowMs,
    timeoutMs,
    footprint,
    isExtended: isExtendedPoll(context, event),
    attempted: false,
    at: NEW,
    dueAt: Infinity,
    bucketEntry: undefined,
  };
  context.routing.calls.set(id, clientRequest);
  countCall(context, clientRequest, 1);
  if (context.leadership === undefined) {
    park(context, clientRequest, context.time.nowMs);
    return;
  }
  serveHere(context, context.leadership, clientRequest);
  schedule(context, clientRequest);
}

/**
 * Sets a missing `seenRevision` to this node's commit revision. This happens once, before the first forward. A higher
 * value on a later forward could hide that the first copy took effect and its record was evicted.
 */
function withSeenRevision(context: Context, call: ForwardableCall): ForwardableCall {
  if (call.type !== 'acquire' || call.seenRevision > 0) return call;
  return { ...call, seenRevision: revisionOf(context, commitIndex(context.raft)) };
}

/** Sends a parked call to the leader, or leaves it parked if the limits allow that. */
export function route(context: Context, clientRequest: ClientRequest): void {
  forwardOrPark(context, clientRequest);
  schedule(context, clientRequest);
}

/** Parks a call and routes it. It is not forwarded before `notBefore`. */
function park(context: Context, clientRequest: ClientRequest, notBefore: number): void {
  clientRequest.at = { type: 'parked', since: context.time.nowMs, notBefore };
  context.routing.parked++;
  route(context, clientRequest);
}

/** Schedules the next timeout or retry of a call, unless it has ended. */
function schedule(context: Context, clientRequest: ClientRequest): void {
  if (context.routing.calls.get(clientRequest.id) === clientRequest)
    setDue(context.routing.callsDue, clientRequest, nextTimeout(clientRequest, context.time.nowMs));
}

function nextTimeout(clientRequest: ClientRequest, now: number): number {
  const { at } = clientRequest;
  if (at.type !== 'parked') return giveUpAt(clientRequest);
  const until = Math.min(respondBy(clientRequest), at.since + MAX_PARKED_MS);
  return at.notBefore > now ? Math.min(at.notBefore, until) : until;
}

/** Passes a call to this node's own leadership. */
function serveHere(context: Context, leadership: Leadership, clientRequest: ClientRequest): void {
  const request = leaderRequest(
    context,
    { type: 'own', id: clientRequest.id },
    clientRequest,
    longPollUntil(clientRequest),
  );
  clientRequest.at = { type: 'served', request };
  serve(context, leadership, request);
}

/** Passes a call that a peer forwarded to this node's leadership. */
export function handleForwarded(context: Context, event: Extract<Event, { type: 'forwarded' }>): void {
  const { from, id, term, longPollMs } = event;
  const request = leaderRequest(context, { type: 'peer', node: from, id }, event, context.time.nowMs + longPollMs);
  // A forwarded call is never forwarded again; two nodes with outdated views could otherwise pass it back and forth.
  // A copy addressed to an earlier term of this node is also rejected. The peer may since have sent the call to another
  // leader and returned that response. Entries of earlier terms are decided before a leader responds to anything, but
  // this copy would take effect after the response.
  if (context.leadership?.term !== term) complete(context, request, { type: 'notLeader', outcome: 'not-done' });
  else serve(context, context.leadership, request);
}

function leaderRequest(
  { time, raft }: Context,
  origin: LeaderRequest['origin'],
  { principal, call }: Pick<LeaderRequest, 'principal' | 'call'>,
  longPollUntil: number,
): LeaderRequest {
  const lastIndexAtArrival = lastIndex(raft);
  return {
    origin,
    principal,
    call,
    arrivedAt: time.nowMs,
    lastIndexAtArrival,
    longPollUntil,
    proposed: false,
    awaitsEntry: false,
    done: false,
  };
}

function forwardOrPark(context: Context, clientRequest: ClientRequest): void {
  const { at } = clientRequest;
  if (at.type !== 'parked') throw violation`call ${clientRequest.id} is routed while ${at.type}`;
  const { nowMs } = context.time;
  const { leadership } = context;
  if (leadership !== undefined) {
    context.routing.parked--;
    serveHere(context, leadership, clientRequest);
    return;
  }
  const leader = leaderOf(context.raft);
  if (leader !== undefined && leader.node !== context.options.self.node && at.notBefore <= nowMs) {
    // An older leader would drop a schedule and grant at once, or end the stream at a method that it does not know.
    const tooEarly = versionProblem(
      clientRequest.call,
      peerView(context.peers, leader.node)?.maxClusterVersion ?? context.lease.clusterVersion,
    );
    if (tooEarly !== undefined) {
      failOpen(context, clientRequest, 'NODE_BEHIND', tooEarly);
      return;
    }
    context.routing.parked--;
    clientRequest.at = { type: 'forwarded', to: leader.node };
    const { id, principal, call } = clientRequest;
    context.out.push({
      type: 'forward',
      to: leader.node,
      id,
      term: context.raft.hard.term,
      principal,
      timeoutMs: Math.max(1, clientDeadline(clientRequest) - nowMs),
      longPollMs: Math.max(0, longPollUntil(clientRequest) - nowMs),
      call,
    });
    return;
  }
  if (leader === undefined && !isMember(context.raft)) {
    // No leader will contact a node that is not a member, so parking the call is pointless.
    const { node } = context.options.self;
    failOpen(context, clientRequest, 'NO_LEADER', `node ${node} is not a member of the cluster: call another node`);
    return;
  }
  const { maxHeldCalls } = context.options;
  const most = clientRequest.call.type === 'acquire' ? Math.ceil(maxHeldCalls * ACQUIRE_FRACTION) : maxHeldCalls;
  if (context.routing.parked > most) {
    const message = `node ${context.options.self.node} knows no leader and already has ${most} calls waiting for one`;
    failOpen(context, clientRequest, 'TOO_MANY_HELD_CALLS', message);
  }
}

/**
 * Routes all parked calls after a change of leader. Calls that were forwarded to a previous leader are routed again.
 */
export function routeAll(context: Context): void {
  const leader = leaderOf(context.raft)?.node;
  const leads = context.leadership !== undefined;
  for (const clientRequest of context.routing.calls.values()) {
    // A transfer request gets its response from the old leader, once the new one is elected.
    if (clientRequest.call.type === 'transferLeadership' && clientRequest.at.type !== 'parked') continue;
    if (clientRequest.at.type === 'forwarded' && (leads || (leader !== undefined && clientRequest.at.to !== leader))) {
      context.out.push({ type: 'forwardCancel', to: clientRequest.at.to, id: clientRequest.id });
      reroute(context, clientRequest, 'unknown', context.time.nowMs);
    } else if (clientRequest.at.type === 'parked') route(context, clientRequest);
  }
}

/** Handles the result of a forwarded call. */
export function handleForwardResult(context: Context, from: NodeId, id: CallId, result: CallResult): void {
  const clientRequest = context.routing.calls.get(id);
  if (clientRequest?.at.type !== 'forwarded' || clientRequest.at.to !== from) return;
  if (result.type === 'notLeader')
    reroute(context, clientRequest, result.outcome, context.time.nowMs + RETRY_FORWARD_MS);
  else conclude(context, clientRequest, result);
}

/** Handles the end of the forwarding stream to `node`. The calls in flight on it have an unknown outcome. */
export function forwardLost(context: Context, node: NodeId): void {
  for (const clientRequest of context.routing.calls.values()) {
    if (clientRequest.at.type === 'forwarded' && clientRequest.at.to === node)
      reroute(context, clientRequest, 'unknown', context.time.nowMs + RETRY_FORWARD_MS);
  }
}

/**
 * Routes a call again after an attempt ended with `outcome`. The call keeps its request id, `seenRevision` and
 * deadline, so it still takes effect at most once. An operator's call is not retried; it fails with an unknown outcome.
 */
function reroute(context: Context, clientRequest: ClientRequest, outcome: Failure['outcome'], notBefore: number): void {
  assert(clientRequest.at.type !== 'parked', () => `call ${clientRequest.id} is rerouted while it is parked`);
  if (outcome === 'unknown') clientRequest.attempted = true;
  if (OPERATOR_CALLS.has(clientRequest.call.type)) {
    finish(context, clientRequest);
    const message =
      'the leader changed while the call was in flight; check whether it took effect before you repeat it';
    failCall(context, clientRequest.id, 'LEADER_CHANGED', message, 'unknown');
    return;
  }
  park(context, clientRequest, notBefore);
}

/** Drops a call without a response, and cancels it at the leader. */
export function cancelCall(context: Context, id: CallId): void {
  cancelRead(context.reads, id);
  const clientRequest = context.routing.calls.get(id);
  if (clientRequest === undefined) return;
  finish(context, clientRequest);
  if (clientRequest.at.type === 'forwarded') context.out.push({ type: 'forwardCancel', to: clientRequest.at.to, id });
  if (clientRequest.at.type === 'served') abandon(context, clientRequest.at.request);
}

/** Ends the lifelines of a node that is stopping. Their calls would never end by themselves. */
export function endLifelines(context: Context): void {
  for (const { id, call } of context.routing.calls.values()) {
    if (call.type !== 'lifeline' || call.step !== 'witness') continue;
    cancelCall(context, id);
    failCall(
      context,
      id,
      'SHUTTING_DOWN',
      `node ${context.options.self.node} is stopping; call another node`,
      'not-done',
    );
  }
}

/** Sends the results of completed requests to this node's clients, or to the nodes that forwarded them. */
export function returnResults(context: Context): void {
  // A result may complete further requests. The array is drained whole, because repeated `shift` is slow on long
  // arrays.
  while (context.routing.completed.length > 0) {
    for (const { request, result } of context.routing.completed.splice(0)) {
      const { origin } = request;
      if (origin.type === 'own') respondToOwnClient(context, origin.id, result);
      else context.out.push({ type: 'forwardResult', to: origin.node, id: origin.id, result });
    }
  }
}

function respondToOwnClient(context: Context, id: CallId, result: CallResult): void {
  const clientRequest = context.routing.calls.get(id);
  if (clientRequest === undefined) return;
  if (result.type === 'notLeader') reroute(context, clientRequest, result.outcome, context.time.nowMs);
  else conclude(context, clientRequest, result);
}

/** Sends a call's result. A failure gets the outcome `unknown` if an earlier attempt may have reached a log. */
function conclude(context: Context, clientRequest: ClientRequest, result: CallResult): void {
  finish(context, clientRequest);
  if (result.type === 'failure' && clientRequest.attempted)
    sendResult(context, clientRequest.id, failed({ ...result.failure, outcome: 'unknown' }));
  else sendResult(context, clientRequest.id, withoutOldGrant(context, clientRequest, result));
}

function finish(context: Context, clientRequest: ClientRequest): void {
  if (!context.routing.calls.delete(clientRequest.id)) return;
  if (clientRequest.at.type === 'parked') context.routing.parked--;
  countCall(context, clientRequest, -1);
  dropDue(context.routing.callsDue, clientRequest);
}

/** Fails an open call. The outcome is `unknown` if an earlier attempt may have reached a log. */
function failOpen(context: Context, clientRequest: ClientRequest, reason: Reason, message: string): void {
  conclude(context, clientRequest, failed(failure(reason, message, { outcome: 'not-done' })));
}

/** Fails a call that is not open, or no longer. */
export function failCall(
  context: Context,
  id: CallId,
  reason: Reason,
  message: string,
  outcome: Failure['outcome'],
): void {
  sendResult(context, id, failed(failure(reason, message, { outcome })));
}
