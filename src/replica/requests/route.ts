/**
 * Routes the calls that this node accepted from its clients. Any node accepts any call. It forwards the call to the
 * leader, forwards it again if the leader changes, and parks it while there is no leader. Each call gets one response
 * before its deadline, unless it is cancelled.
 */
import type { Call, ForwardableCall } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { failure, type Failure, type Reason } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import {
  ACQUIRE_SHARE,
  ANSWER_BEFORE_DEADLINE_MS,
  HOLD_WITHOUT_LEADER_MS,
  MAX_HOLD_MS,
  MEMBER_CHANGE_HOLD_MS,
} from '../../base/limits.js';
import { revisionAt } from '../../base/revision.js';
import { commitIndex, isMember, lastIndex, leaderOf } from '../../raft/view.js';
import { callFootprint, countCall, overCallLimit } from '../health/memory.js';
import { type Context, type EntryCall, failed, type Served } from '../state.js';
import { dropDue, setDue, takeDue } from '../timer-wheel.js';
import type { CallId, CallResult, Event } from '../types.js';
import { serve } from './dispatch.js';
import { headerOf } from './header.js';
import { takeLocalRead } from './local-reads.js';
import { answerHere } from './local-responses.js';
import { abandon } from './respond.js';

/** The delay before a call is forwarded again after `notLeader` or a lost forwarding stream, in milliseconds. */
const RETRY_FORWARD_MS = 20;

/**
 * The leader may keep a long poll open until `respondBy`, when other calls time out. Its response then still has to
 * reach this node. Such a call therefore times out later, by this fraction of the margin before its deadline.
 */
const HOLD_MARGIN = 0.4;

/** Calls that a node never retries. After an unknown outcome, the operator should inspect the cluster first. */
const OPERATORS_CALLS: ReadonlySet<Call['type']> = new Set(['forceRelease', 'transferLeadership', 'changeLimits']);

/** Accepts a client's call. Responds to it locally if possible, and otherwise routes it. */
export function takeCall(context: Context, event: Extract<Event, { type: 'call' }>): void {
  const { id, principal, timeoutMs, call } = event;
  assert(!context.calls.has(id), () => `call ${id} is already open`);
  if (takeLocalRead(context, id, call)) return;
  const here = answerHere(context, call);
  if (here !== undefined) {
    deliver(context, id, here);
    return;
  }
  if (context.stopping !== undefined) {
    fail(context, id, 'SHUTTING_DOWN', `node ${context.options.self.node} is stopping; call another node`, 'not-done');
    return;
  }
  const footprint = callFootprint(call);
  const overloaded = overCallLimit(context, call, footprint);
  if (overloaded !== undefined) {
    fail(context, id, 'OVERLOADED', overloaded, 'not-done');
    return;
  }
  const { nowMs } = context.time;
  const marginMs = Math.min(ANSWER_BEFORE_DEADLINE_MS, timeoutMs / 4);
  const answerBy = nowMs + timeoutMs - marginMs;
  const entry: EntryCall = {
    id,
    principal,
    call: stamped(context, call as ForwardableCall),
    answerBy,
    giveUpAt: call.type === 'acquire' || call.type === 'changeMembers' ? answerBy + marginMs * HOLD_MARGIN : answerBy,
    deadline: nowMs + timeoutMs,
    holdUntil: holdUntil(call, nowMs, answerBy),
    footprint,
    attempted: false,
    at: { type: 'held', since: nowMs, notBefore: nowMs },
    dueAt: Infinity,
  };
  context.calls.set(id, entry);
  countCall(context, entry, 1);
  context.held++;
  route(context, entry);
}

/** Returns the end of the long poll for a queued acquire or a membership change. Other calls have no long poll. */
function holdUntil(call: Call, now: number, answerBy: number): number {
  if (call.type === 'changeMembers') return Math.min(now + MEMBER_CHANGE_HOLD_MS, answerBy);
  return call.type === 'acquire' ? Math.min(now + call.ttlMs / 2, now + MAX_HOLD_MS, answerBy) : now;
}

/**
 * Sets a missing `seenRevision` to this node's commit revision. This happens once, before the first forward. A higher
 * value on a later forward could hide that the first copy took effect and its record was evicted.
 */
function stamped(context: Context, call: ForwardableCall): ForwardableCall {
  if (call.type !== 'acquire' || call.seenRevision > 0) return call;
  return { ...call, seenRevision: revisionAt(context.genesis.history, commitIndex(context.raft)) };
}

/** Sends a parked call to the leader, or leaves it parked if the limits allow that. */
export function route(context: Context, entry: EntryCall): void {
  pass(context, entry);
  if (context.calls.get(entry.id) === entry) setDue(context.callsDue, entry, lookAt(entry, context.time.nowMs));
}

/** Returns the time of the call's next timeout or retry. */
function lookAt({ at, answerBy, giveUpAt }: EntryCall, now: number): number {
  if (at.type !== 'held') return giveUpAt;
  const until = Math.min(answerBy, at.since + HOLD_WITHOUT_LEADER_MS);
  return at.notBefore > now ? Math.min(at.notBefore, until) : until;
}

function pass(context: Context, entry: EntryCall): void {
  const { at } = entry;
  assert(at.type === 'held', () => `call ${entry.id} is routed while ${at.type}`);
  const { nowMs } = context.time;
  const { leadership } = context;
  if (leadership !== undefined) {
    const served: Served = {
      origin: { type: 'own', id: entry.id },
      principal: entry.principal,
      call: entry.call,
      arrivedAt: nowMs,
      arrivedBehind: lastIndex(context.raft),
      holdUntil: entry.holdUntil,
      proposed: false,
      done: false,
    };
    context.held--;
    entry.at = { type: 'served', served };
    serve(context, leadership, served);
    return;
  }
  const leader = leaderOf(context.raft);
  if (leader !== undefined && leader.node !== context.options.self.node && at.notBefore <= nowMs) {
    context.held--;
    entry.at = { type: 'forwarded', to: leader.node };
    const { id, principal, call } = entry;
    context.out.push({
      type: 'forward',
      to: leader.node,
      id,
      term: context.raft.hard.term,
      principal,
      timeoutMs: Math.max(1, entry.deadline - nowMs),
      holdMs: Math.max(0, entry.holdUntil - nowMs),
      call,
    });
    return;
  }
  if (leader === undefined && !isMember(context.raft)) {
    // No leader will contact a node that is not a member, so parking the call is pointless.
    const { node } = context.options.self;
    finish(context, entry.id);
    const outcome = entry.attempted ? 'unknown' : 'not-done';
    fail(context, entry.id, 'NO_LEADER', `node ${node} is not a member of the cluster: call another node`, outcome);
    return;
  }
  const { maxHeldCalls } = context.options;
  const most = entry.call.type === 'acquire' ? Math.ceil(maxHeldCalls * ACQUIRE_SHARE) : maxHeldCalls;
  if (context.held > most) {
    finish(context, entry.id);
    fail(
      context,
      entry.id,
      'TOO_MANY_HELD_CALLS',
      `node ${context.options.self.node} knows no leader and already has ${most} calls waiting for one`,
      entry.attempted ? 'unknown' : 'not-done',
    );
  }
}

/**
 * Routes all parked calls after a change of leader. Calls that were forwarded to a previous leader are routed again.
 */
export function routeAll(context: Context): void {
  const leader = leaderOf(context.raft)?.node;
  const leads = context.leadership !== undefined;
  for (const entry of context.calls.values()) {
    // A transfer request gets its response from the old leader, once the new one is elected.
    if (entry.call.type === 'transferLeadership' && entry.at.type !== 'held') continue;
    if (entry.at.type === 'forwarded' && (leads || (leader !== undefined && entry.at.to !== leader))) {
      context.out.push({ type: 'forwardCancel', to: entry.at.to, id: entry.id });
      takeBack(context, entry, 'unknown', context.time.nowMs);
    } else if (entry.at.type === 'held') route(context, entry);
  }
}

/** Handles the result of a forwarded call. */
export function takeForwardResult(context: Context, from: NodeId, id: CallId, result: CallResult): void {
  const entry = context.calls.get(id);
  if (entry?.at.type !== 'forwarded' || entry.at.to !== from) return;
  if (result.type === 'notLeader') takeBack(context, entry, result.outcome, context.time.nowMs + RETRY_FORWARD_MS);
  else conclude(context, entry, result);
}

/** Handles the end of the forwarding stream to `node`. The calls in flight on it have an unknown outcome. */
export function forwardLost(context: Context, node: NodeId): void {
  for (const entry of context.calls.values()) {
    if (entry.at.type === 'forwarded' && entry.at.to === node)
      takeBack(context, entry, 'unknown', context.time.nowMs + RETRY_FORWARD_MS);
  }
}

/**
 * Routes a call again after an attempt ended with `outcome`. The call keeps its request id, `seenRevision` and
 * deadline, so it still takes effect at most once. An operator's call is not retried; it fails with an unknown outcome.
 */
function takeBack(context: Context, entry: EntryCall, outcome: Failure['outcome'], notBefore: number): void {
  assert(entry.at.type !== 'held', () => `call ${entry.id} is rerouted while it is parked`);
  if (outcome === 'unknown') entry.attempted = true;
  if (OPERATORS_CALLS.has(entry.call.type)) {
    finish(context, entry.id);
    fail(
      context,
      entry.id,
      'LEADER_CHANGED',
      'the leader changed while the call was in flight; check whether it took effect before you repeat it',
      'unknown',
    );
    return;
  }
  entry.at = { type: 'held', since: context.time.nowMs, notBefore };
  context.held++;
  route(context, entry);
}

/** Drops a call without a response, and cancels it at the leader. */
export function cancelCall(context: Context, id: CallId): void {
  context.localReads.open.delete(id);
  const entry = context.calls.get(id);
  if (entry === undefined) return;
  finish(context, id);
  if (entry.at.type === 'forwarded') context.out.push({ type: 'forwardCancel', to: entry.at.to, id });
  if (entry.at.type === 'served') abandon(context, entry.at.served);
}

/** Fails the calls that have timed out and retries the parked calls that are due. Called at each tick. */
export function scanCalls(context: Context): void {
  const { nowMs } = context.time;
  for (const entry of takeDue(context.callsDue, nowMs, Infinity)) {
    const { at } = entry;
    const heldTooLong = at.type === 'held' && nowMs - at.since >= HOLD_WITHOUT_LEADER_MS;
    if (nowMs >= (at.type === 'held' ? entry.answerBy : entry.giveUpAt) || heldTooLong) {
      const mayBeInLog = at.type === 'forwarded' || (at.type === 'served' && at.served.proposed);
      const outcome = entry.attempted || mayBeInLog ? 'unknown' : 'not-done';
      cancelCall(context, entry.id);
      const waited = heldTooLong ? `for ${HOLD_WITHOUT_LEADER_MS} ms` : 'until shortly before its deadline';
      fail(
        context,
        entry.id,
        'NO_LEADER',
        `node ${context.options.self.node} waited ${waited} and no leader responded to the call`,
        outcome,
      );
    } else if (at.type === 'held') route(context, entry);
  }
}

/** Sends the results of completed requests to this node's clients, or to the nodes that forwarded them. */
export function returnResults(context: Context): void {
  // A result may complete further requests. The array is drained whole, because repeated `shift` is slow on long
  // arrays.
  while (context.completed.length > 0) {
    for (const { served, result } of context.completed.splice(0)) {
      const { origin } = served;
      if (origin.type === 'own') answerOwn(context, origin.id, result);
      else context.out.push({ type: 'forwardResult', to: origin.node, id: origin.id, result });
    }
  }
}

function answerOwn(context: Context, id: CallId, result: CallResult): void {
  const entry = context.calls.get(id);
  if (entry === undefined) return;
  if (result.type === 'notLeader') {
    takeBack(context, entry, result.outcome, context.time.nowMs);
    return;
  }
  conclude(context, entry, result);
}

/** Sends a call's result. A failure gets the outcome `unknown` if an earlier attempt may have reached a log. */
function conclude(context: Context, entry: EntryCall, result: CallResult): void {
  finish(context, entry.id);
  if (result.type === 'failure' && entry.attempted)
    deliver(context, entry.id, failed({ ...result.failure, outcome: 'unknown' }));
  else deliver(context, entry.id, result);
}

function finish(context: Context, id: CallId): void {
  const entry = context.calls.get(id);
  if (entry === undefined) return;
  if (entry.at.type === 'held') context.held--;
  context.calls.delete(id);
  countCall(context, entry, -1);
  dropDue(context.callsDue, entry);
}

function deliver(context: Context, id: CallId, result: CallResult): void {
  context.out.push({ type: 'answer', id, header: headerOf(context, result), result });
}

function fail(context: Context, id: CallId, reason: Reason, message: string, outcome: 'not-done' | 'unknown'): void {
  deliver(context, id, failed(failure(reason, message, { outcome })));
}
