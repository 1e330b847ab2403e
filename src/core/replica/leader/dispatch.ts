/**
 * Dispatches requests at the leader. No request starts before the leader's no-op is applied. At step-down, all open
 * requests return to the nodes that accepted them, so a deposed leader never responds from its outdated view. A request
 * gets the result of an entry only if both the index and the term match its proposal.
 */
import type { ListCall, ReleaseCall } from '../../../base/api.js';
import { assert, violation } from '../../../base/assert.js';
import { nameOf } from '../../../base/domain.js';
import type { Domain, RequestId } from '../../../base/ids.js';
import { MAX_PREFIX_QUOTAS } from '../../../base/limits.js';
import { type LimitsChange, PREFIX_COUNT_RULE } from '../../../base/shared-limits.js';
import { ABANDONED_NOTE, outcomeNote } from '../../../base/work-outcome.js';
import { conflictingField } from '../../lease/acquire.js';
import type { Command, SkipList, Timestamped } from '../../lease/commands.js';
import { findRequest, liveLease } from '../../lease/lookup.js';
import type { Applied, Lease } from '../../lease/types.js';
import { rejectIfDenied } from '../access/enforce.js';
import { rulesAreSettled } from '../access/state.js';
import { afterExpire, renewNow } from '../expiry/renewal.js';
import { isFreezeEnding } from '../expiry/tracking.js';
import { diskIsLow } from '../health/disk-space.js';
import { heldFor } from '../holds/elapsed.js';
import { noteSignOfLife, serveLifeline } from '../lifelines/serve.js';
import { delaySuccessor } from '../lifelines/successors.js';
import { stateChange } from '../limits.js';
import { changeMembers } from '../membership/change.js';
import { transferTo } from '../membership/leader-transfer.js';
import { overMemoryQuota } from '../memory/quota.js';
import {
  bulkOf,
  callCost,
  charge,
  hasBudget,
  runOrDefer,
  type BudgetQueue,
  type ReadAnswer,
  readCost,
} from '../step-budget.js';
import { queryResponse } from '../reads/query.js';
import { getResponse, listResponse, semaphoresResponse } from '../reads/responses.js';
import { startScan, TOO_MANY_SCANS } from '../reads/scans.js';
import { runOrDeferRead } from '../reads/state.js';
import { belongsToOther, grantView, renewedState, verifiedState } from '../reads/views.js';
import { nextEntryVersion } from '../revisions/cluster-version.js';
import { hasSeenMore, rejectAhead } from '../revisions/seen-revision.js';
import { grantsBlocked } from '../revisions/state.js';
import { queueResult } from '../routing/state.js';
import { changeCommand, termsProblem, versionProblem } from '../schedules/calls.js';
import { schedulesResponse } from '../schedules/views.js';
import type { Context, Leadership } from '../state.js';
import { startLongPoll } from '../waiters/queue.js';
import { freedByChange, mayBeFreed, waitersToSkip } from '../waiters/skip.js';
import { endWaitOf } from '../waiters/tracker.js';
import { resolveChange } from './edit-quota.js';
import { acquireBytes, acquireCommand, afterRound, ownerOf, tryPropose } from './propose.js';
import { reject, rejectReuse, respond, respondGranted, respondToAcquire, respondWithResult } from './respond.js';
import type { LeaderRequest, PendingEntry } from './state.js';

/** Accepts a request. It gets exactly one result, unless it is cancelled. */
export function serve(context: Context, leadership: Leadership, request: LeaderRequest): void {
  leadership.requests.add(request);
  if (leadership.ready === undefined) leadership.waiting.push(request);
  else start(context, leadership, request);
}

/** Starts the requests that waited for the leader's no-op, access rules, first Advance or EndFreeze, or for an aborted transfer. */
export function serveWaiting(context: Context, leadership: Leadership): void {
  for (const request of leadership.waiting.splice(0)) if (!request.done) start(context, leadership, request);
}

/** Ends every open request with `notLeader`, so that it can be routed again. Called at step-down. */
export function returnRequests(context: Context, leadership: Leadership): void {
  for (const request of leadership.requests.values()) {
    // A transfer request outlives the leadership and gets the outcome of the transfer.
    if (request.call.type === 'transferLeadership') continue;
    request.done = true;
    const outcome = request.proposed ? 'unknown' : 'not-done';
    queueResult(context.routing, request, { type: 'notLeader', outcome });
  }
  leadership.requests.clear();
}

/** Starts a call now, or in a later step if too many have arrived at once. */
function start(context: Context, leadership: Leadership, request: LeaderRequest): void {
  const queue = queueFor(leadership, request);
  // Nearly every call starts at once, and then needs no closure.
  if (hasBudget(queue)) charge(queue, startUnlessDone(context, leadership, request));
  else runOrDefer(queue, request.arrivedAt, () => startUnlessDone(context, leadership, request));
}

/** Returns the cost. */
function startUnlessDone(context: Context, leadership: Leadership, request: LeaderRequest): number {
  if (request.done) return 1;
  if (!rulesAreSettled(leadership.access)) leadership.waiting.push(request);
  else if (!rejectIfDenied(context, request)) startNow(context, leadership, request);
  return callCost(request.call);
}

function queueFor(leadership: Leadership, { call }: LeaderRequest): BudgetQueue {
  // A new leader gets all witnesses at once, and they must not delay the renewals.
  if (call.type === 'lifeline' && call.step !== 'witness') return leadership.holderCalls;
  if (call.type !== 'renew' && call.type !== 'release') return leadership.otherCalls;
  return bulkOf(call) === undefined ? leadership.holderCalls : leadership.largeRenewals;
}

/**
 * Responds to a read after a ReadIndex round. The response may be built in a later step: a newer state is still
 * linearizable, and a leader that steps down hands the call back.
 */
function read(context: Context, leadership: Leadership, request: LeaderRequest, build: () => ReadAnswer): void {
  const task = (): number => {
    if (request.done) return 1;
    const response = build();
    respond(context, request, response);
    return readCost(response);
  };
  afterRound(context, leadership, () => {
    runOrDeferRead(context.reads, request.arrivedAt, task);
  });
}

function list(context: Context, leadership: Leadership, request: LeaderRequest, call: ListCall): void {
  const { query } = call;
  if (query === undefined) {
    read(context, leadership, request, () => listResponse(context, call));
    return;
  }
  afterRound(context, leadership, () => {
    const started = startScan(context, {
      steps: queryResponse(context, call, query),
      isOpen: () => !request.done,
      respond(answer) {
        respond(context, request, answer);
      },
    });
    if (!started) reject(context, request, 'OVERLOADED', TOO_MANY_SCANS);
  });
}

function startNow(context: Context, leadership: Leadership, request: LeaderRequest): void {
  const { call } = request;
  const owner = ownerOf(request);
  noteSignOfLife(context, leadership, request);
  // A dashboard keeps listing schedules while an upgrade holds the version, and errors would raise an alert.
  const tooEarly = call.type === 'listSchedules' ? undefined : versionProblem(call, nextEntryVersion(context));
  if (tooEarly !== undefined) {
    reject(context, request, 'NODE_BEHIND', tooEarly);
    return;
  }
  switch (call.type) {
    case 'lifeline':
      serveLifeline(context, leadership, request, call);
      return;
    case 'acquire':
      startAcquire(context, leadership, request);
      return;
    case 'renew': {
      const own = call.leases.filter((ref) => !belongsToOther(context.lease, ref, owner));
      renewNow(context, leadership, own, request.arrivedAt, () => {
        const results = call.leases.map((ref) => renewedState(context.lease, ref, owner));
        respond(context, request, { type: 'renew', results });
      });
      return;
    }
    case 'release': {
      const { domain, token } = call.lease;
      const { skippedWaiters, atUnixMs } = handoffFields(context, leadership, domain);
      const command = { type: 'release', domain, token, owner, skippedWaiters, atUnixMs } as const;
      const lease = liveLease(context.lease, command);
      const held = heldFor(context, lease);
      const outcome = outcomeFields(call, lease);
      const noted = outcome === undefined ? command : { ...command, ...outcome };
      propose(context, leadership, held === undefined ? noted : { ...noted, ...held }, request);
      return;
    }
    case 'withdraw': {
      const { domain, requestId } = call;
      const handoff = handoffFields(context, leadership, domain);
      propose(context, leadership, { type: 'withdraw', domain, requestId, owner, ...handoff }, request);
      return;
    }
    case 'forceRelease': {
      const command = { ...call, by: request.principal.name, ...handoffFields(context, leadership, call.domain) };
      propose(context, leadership, command, request);
      return;
    }
    case 'changeLimits':
      startLimitsChange(context, leadership, request, call.change);
      return;
    case 'changeSemaphore': {
      const skippedWaiters = waitersToSkip(context, leadership, call.name, freedByChange(call));
      const command = { ...call, by: request.principal.name, skippedWaiters, atUnixMs: context.time.unixMs };
      propose(context, leadership, command, request);
      return;
    }
    case 'listSemaphores':
      read(context, leadership, request, () => semaphoresResponse(context, call));
      return;
    case 'changeSchedule':
      propose(context, leadership, changeCommand(context, leadership, call, request.principal.name), request);
      return;
    case 'listSchedules':
      read(context, leadership, request, () => schedulesResponse(context, leadership, call));
      return;
    case 'verify':
      afterRound(context, leadership, () => {
        respond(context, request, { type: 'verify', outcome: verifiedState(context.lease, call.lease) });
      });
      return;
    case 'get':
      read(context, leadership, request, () => getResponse(context, call.domain));
      return;
    case 'list':
      list(context, leadership, request, call);
      return;
    case 'changeMembers':
      // The round also covers calls that change nothing: a deposed leader must not report an outdated configuration.
      afterRound(context, leadership, () => {
        changeMembers(context, leadership, request, call);
      });
      return;
    case 'transferLeadership':
      transferTo(context, leadership, request, call.to);
      return;
  }
}

/** A scheduled run is abandoned unless its holder reports success. A client that merely closes must not complete it. */
function outcomeFields(
  call: ReleaseCall,
  lease: Lease | undefined,
): { note: string } | { succeeded: true } | undefined {
  const note = outcomeNote(call);
  if (note !== undefined) return { note };
  if (lease?.schedule === undefined) return undefined;
  return call.outcome === 'succeeded' ? { succeeded: true } : { note: ABANDONED_NOTE };
}

function startLimitsChange(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  asked: LimitsChange,
): void {
  const limits = resolveChange(context, leadership, asked);
  if ((limits.prefixQuotas?.length ?? 0) > MAX_PREFIX_QUOTAS) {
    reject(context, request, 'INVALID_REQUEST', `the prefix quotas ${PREFIX_COUNT_RULE}: remove one first`);
    return;
  }
  propose(context, leadership, { type: 'limits', change: stateChange(limits), by: request.principal.name }, request);
}

/** Starts an acquire, or restarts it after the Expire or EndWait that it waited for is applied. */
function startAcquire(context: Context, leadership: Leadership, request: LeaderRequest): void {
  const { call } = request;
  if (call.type !== 'acquire') throw violation`expected an acquire, got ${call.type}`;
  if (deferForEndWait(context, leadership, request)) return;
  if (hasSeenMore(context, leadership, call)) {
    if (grantsBlocked(leadership.revisions)) leadership.waiting.push(request);
    else rejectAhead(context, leadership, request, call, restartOf(context, leadership, request));
    return;
  }
  const known = findRequest(context.lease, call.requestId);
  const command = acquireCommand(context, leadership, request, call);
  switch (known?.type) {
    case undefined: {
      const invalid = call.schedule && termsProblem(context, call.schedule);
      if (invalid !== undefined) {
        reject(context, request, 'INVALID_REQUEST', invalid);
        return;
      }
      const canWitness = call.lifelineId !== undefined;
      if (canWitness && delaySuccessor(context, leadership, request, call, restartOf(context, leadership, request)))
        return;
      if (diskIsLow(context)) {
        const floor = context.options.diskFloorBytes;
        const message = `less than ${floor} bytes are free on the leader, or on at least half of the voters`;
        reject(context, request, 'DISK_FULL', message);
        return;
      }
      const over = overMemoryQuota(context, leadership.proposedFootprint, command);
      if (over !== undefined) {
        reject(context, request, 'QUOTA_EXCEEDED', over);
        return;
      }
      leadership.retries.get(call.requestId)?.push(request);
      break;
    }
    case 'live':
      // A repeated Acquire is a renewal and follows the same rules, because the client counts its deadline from this
      // call. It waits for an Expire in flight.
      if (afterExpire(leadership, known.lease, restartOf(context, leadership, request))) return;
      if (repeatGrant(context, leadership, request)) return;
      break;
    case 'waiting': {
      // A `queued` response promises nothing, so no entry is needed. If the domain is free, `offer` proposes the call.
      const difference = conflictingField(context.lease, command, known);
      if (difference === undefined) startLongPoll(context, leadership, request, known.waiter);
      else rejectReuse(context, request, difference);
      return;
    }
    case 'finished':
      break;
  }
  // An entry right behind the EndFreeze would take a free domain before the leader can offer it to its queue.
  if (isFreezeEnding(context, leadership)) leadership.waiting.push(request);
  else propose(context, leadership, command, request);
}

/**
 * Responds to the retry of a granted acquire after a ReadIndex round, which needs no disk. If the retry waited for an entry
 * of its own, each attempt would time out on slow disks. Returns false if only an entry can decide the response.
 */
function repeatGrant(context: Context, leadership: Leadership, request: LeaderRequest): boolean {
  const { call } = request;
  if (call.type !== 'acquire') throw violation`expected an acquire, got ${call.type}`;
  const known = findRequest(context.lease, call.requestId);
  if (known?.type !== 'live' || isEnding(leadership, known.lease, call.requestId)) return false;
  if (conflictingField(context.lease, acquireCommand(context, leadership, request, call), known) !== undefined)
    return false;
  afterRound(context, leadership, () => {
    if (!request.done && !deferForEndWait(context, leadership, request))
      respondGranted(context, leadership, request, known.lease);
  });
  return true;
}

/** Whether a client's entry in flight may end the lease. A retry must not overtake it. */
function isEnding(leadership: Leadership, { domain, token }: Lease, requestId: RequestId): boolean {
  if (!mayBeFreed(leadership, nameOf(domain))) return false;
  return leadership.pending.values().some(({ command }) => {
    if (command.type === 'withdraw') return command.requestId === requestId;
    if (command.type === 'forceRelease') return nameOf(command.domain) === nameOf(domain);
    return command.type === 'release' && command.token === token;
  });
}

/**
 * Defers an acquire while an EndWait of its id is in flight, and returns whether it did. The EndWait revokes any grant
 * made in the meantime, so the client must not learn of one. The acquire restarts after the outcome.
 */
function deferForEndWait(context: Context, leadership: Leadership, request: LeaderRequest): boolean {
  if (request.call.type !== 'acquire') return false;
  const ending = endWaitOf(leadership, request.call.requestId);
  ending?.push(restartOf(context, leadership, request));
  return ending !== undefined;
}

function restartOf(context: Context, leadership: Leadership, request: LeaderRequest): () => void {
  return () => {
    if (!request.done) startAcquire(context, leadership, request);
  };
}

/** Returns the skip list and the timestamp for a command that may free `domain`. */
function handoffFields(context: Context, leadership: Leadership, domain: Domain): SkipList & Timestamped {
  return { skippedWaiters: waitersToSkip(context, leadership, nameOf(domain)), atUnixMs: context.time.unixMs };
}

function propose(context: Context, leadership: Leadership, command: Command, request: LeaderRequest): void {
  const effect = tryPropose(context, leadership, command, request);
  if (effect.type === 'proposed') return;
  assert(effect.type === 'rejected', () => `a proposal had the unexpected effect ${effect.type}`);
  switch (effect.reason) {
    case 'uncommittedLimit': {
      context.meter?.rejected();
      const most = context.options.maxUncommittedBytes;
      const limit =
        request.call.type === 'acquire'
          ? `${acquireBytes(context)} bytes wait to be committed, of ${most} at most: acquires are rejected first`
          : `${most} bytes wait to be committed`;
      reject(context, request, 'OVERLOADED', `more than ${limit}`);
      return;
    }
    case 'unappliedLimit':
      context.meter?.rejected();
      reject(
        context,
        request,
        'OVERLOADED',
        `more than ${context.options.maxUnappliedEntries} entries wait to be applied`,
      );
      return;
    case 'grantsBlocked':
    case 'transferring':
      // Both end within an election timeout. The request then starts here, or is routed to the new leader.
      leadership.waiting.push(request);
      return;
    case 'notLeader':
    case 'termChanged':
    case 'ownTermNotCommitted':
    case 'reconfiguring':
    case 'notVoter':
      assert(false, () => `a ready leader's proposal was rejected: ${effect.reason}`);
  }
}

/** Responds to the request of an applied entry. A grant or a queued request may have to wait longer. */
export function respondToEntry(context: Context, leadership: Leadership, entry: PendingEntry, applied: Applied): void {
  const { request, command } = entry;
  if (request?.done === true && command.type === 'acquire') {
    const retries = leadership.retries.get(command.requestId) ?? [];
    leadership.retries.delete(command.requestId);
    for (const retry of retries) if (!retry.done) repeatGrant(context, leadership, retry);
  }
  if (request === undefined || request.done) return;
  const { result } = applied;
  // Another Acquire of this id may have been in flight when its EndWait was proposed. The EndWait revokes that grant.
  if (result.type === 'granted' && deferForEndWait(context, leadership, request)) return;
  // The timer of a lease that this entry granted already counts from the call's arrival or later. No Checkpoint or Expire
  // of that lease can exist yet, so the response has nothing to renew or to wait for.
  if (result.type === 'granted' && result.lease === applied.granted[0])
    respondToAcquire(context, request, { type: 'granted', lease: grantView(context.lease, result.lease) });
  else if (result.type === 'granted') respondGranted(context, leadership, request, result.lease);
  else if (result.type === 'queued') startLongPoll(context, leadership, request, result.waiter);
  else respondWithResult(context, request, result);
}
