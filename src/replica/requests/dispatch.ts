/**
 * Dispatches requests at the leader. No request starts before the leader's no-op is applied. At step-down, all open
 * requests return to the nodes that accepted them, so a deposed leader never responds from its outdated view. A request
 * gets the result of an entry only if both the index and the term match its proposal.
 */
import type { GetAnswer, ListAnswer } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { differenceOf } from '../../lease/acquire.js';
import type { Command, Passing, Stamped } from '../../lease/commands.js';
import { findRequest } from '../../lease/lookup.js';
import type { Applied } from '../../lease/types.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { timedOf } from '../expiry/clock.js';
import { afterRound, renewNow } from '../expiry/renewal.js';
import { diskIsLow } from '../health/disk-space.js';
import { overMemoryQuota } from '../health/memory.js';
import { stateChange } from '../limits.js';
import { changeMembers } from '../membership/change.js';
import { transferTo } from '../membership/leader-transfer.js';
import { type Context, type Leadership, originKey, type PendingEntry, type Served } from '../state.js';
import { holdCall } from '../waiters/queue.js';
import { passedOver } from '../waiters/skip.js';
import { domainAnswer, listAnswer } from './local-responses.js';
import { bulkOf, callCost, pace, type PacedQueue, readCost } from './pacing.js';
import { acquireBytes, acquireCommand, ownerOf, tryPropose } from './propose.js';
import { answer, answerGranted, answerResult, refuse, refuseReuse } from './respond.js';
import { isOthers, leaseState, renewedState } from './views.js';

/** Accepts a request. It gets exactly one result through `context.completed`, unless it is cancelled. */
export function serve(context: Context, leadership: Leadership, served: Served): void {
  leadership.served.set(originKey(served.origin), served);
  if (leadership.ready === undefined) leadership.waiting.push(served);
  else start(context, leadership, served);
}

/** Starts the requests that waited for the leader's no-op, or for a leadership transfer that was aborted. */
export function serveWaiting(context: Context, leadership: Leadership): void {
  for (const served of leadership.waiting.splice(0)) if (!served.done) start(context, leadership, served);
}

/** Ends every open request with `notLeader`, so that it can be routed again. Called at step-down. */
export function handBack(context: Context, leadership: Leadership): void {
  for (const served of leadership.served.values()) {
    // A transfer request outlives the leadership and gets the outcome of the transfer.
    if (served.call.type === 'transferLeadership') continue;
    served.done = true;
    context.completed.push({
      served,
      result: { type: 'notLeader', outcome: served.proposed ? 'unknown' : 'not-done' },
    });
  }
  leadership.served.clear();
}

/** Starts a call now, or in a later step if too many have arrived at once. */
function start(context: Context, leadership: Leadership, served: Served): void {
  pace(queueFor(leadership, served), served.arrivedAt, () => {
    if (served.done) return 1;
    startNow(context, leadership, served);
    return callCost(served.call);
  });
}

function queueFor(leadership: Leadership, { call }: Served): PacedQueue {
  if (call.type !== 'renew' && call.type !== 'release') return leadership.otherCalls;
  return bulkOf(call) === undefined ? leadership.holderCalls : leadership.largeRenewals;
}

/**
 * Responds to a read whose ReadIndex round is confirmed. The response may be built in a later step: a newer state is
 * still linearizable, and a leader that steps down hands the call back.
 */
function answerRead(context: Context, served: Served, build: () => GetAnswer | ListAnswer): void {
  pace(context.reads, served.arrivedAt, () => {
    if (served.done) return 1;
    const response = build();
    answer(context, served, response);
    return readCost(response);
  });
}

function startNow(context: Context, leadership: Leadership, served: Served): void {
  const { call } = served;
  const owner = ownerOf(served);
  switch (call.type) {
    case 'acquire':
      startAcquire(context, leadership, served);
      return;
    case 'renew': {
      const own = call.leases.filter((ref) => !isOthers(context.lease, ref, owner));
      renewNow(context, leadership, own, served.arrivedAt, () => {
        const results = call.leases.map((ref) => renewedState(context.lease, ref, owner));
        answer(context, served, { type: 'renew', results });
      });
      return;
    }
    case 'release':
      propose(
        context,
        leadership,
        { type: 'release', ...call.lease, owner, ...freeing(context, leadership, call.lease.domain) },
        served,
      );
      return;
    case 'withdraw': {
      const { domain, requestId } = call;
      const command = { type: 'withdraw', domain, requestId, owner, ...freeing(context, leadership, domain) } as const;
      propose(context, leadership, command, served);
      return;
    }
    case 'forceRelease': {
      const { domain, token, note } = call;
      const by = served.principal.name;
      const command = {
        type: 'forceRelease',
        domain,
        token,
        note,
        by,
        ...freeing(context, leadership, domain),
      } as const;
      propose(context, leadership, command, served);
      return;
    }
    case 'changeLimits': {
      const command = { type: 'limits', change: stateChange(call.change), by: served.principal.name } as const;
      propose(context, leadership, command, served);
      return;
    }
    case 'verify':
      afterRound(context, leadership, () => {
        answer(context, served, { type: 'verify', outcome: leaseState(context.lease, call.lease) });
      });
      return;
    case 'get':
      afterRound(context, leadership, () => {
        answerRead(context, served, () => domainAnswer(context, call.domain));
      });
      return;
    case 'list':
      afterRound(context, leadership, () => {
        answerRead(context, served, () => listAnswer(context, call));
      });
      return;
    case 'changeMembers':
      // The round also covers calls that change nothing: a deposed leader must not report an outdated configuration.
      afterRound(context, leadership, () => {
        changeMembers(leadership, served, call);
      });
      return;
    case 'transferLeadership':
      transferTo(context, served, call.to);
      return;
  }
}

/** Starts an acquire, or restarts it after the Expire or EndWait that it waited for is applied. */
export function startAcquire(context: Context, leadership: Leadership, served: Served): void {
  const { call } = served;
  assert(call.type === 'acquire', () => `expected an acquire, got ${call.type}`);
  if (waitsForItsEnd(context, leadership, served)) return;
  const known = findRequest(context.lease, call.requestId);
  const command = acquireCommand(context, served, call);
  switch (known?.type) {
    case undefined: {
      if (diskIsLow(context)) {
        const floor = context.options.diskFloorBytes;
        const message = `less than ${floor} bytes are free on the leader, or on at least half of the voters`;
        refuse(context, served, 'DISK_FULL', message);
        return;
      }
      const over = overMemoryQuota(context, leadership, command);
      if (over === undefined) break;
      refuse(context, served, 'QUOTA_EXCEEDED', over);
      return;
    }
    case 'live': {
      // A repeated Acquire is a renewal and follows the same rules, because the client counts its deadline from this
      // call. It waits for an Expire in flight. Its own entry then confirms the leadership in place of a round.
      const timed = timedOf(leadership.clock, known.lease);
      if (timed.expiring !== undefined) {
        timed.expiring.push(() => {
          startAgain(context, leadership, served);
        });
        return;
      }
      break;
    }
    case 'waiting': {
      // A `queued` response promises nothing, so no entry is needed. If the domain is free, `offer` proposes the call.
      const difference = differenceOf(context.lease, command, known);
      if (difference === undefined) holdCall(context, leadership, served, known.waiter);
      else refuseReuse(context, served, difference);
      return;
    }
    case 'finished':
      break;
  }
  propose(context, leadership, command, served);
}

/**
 * Defers an acquire while an EndWait of its id is in flight, and returns whether it did. The EndWait revokes any grant
 * made in the meantime, so the client must not learn of one. The acquire restarts after the outcome.
 */
function waitsForItsEnd(context: Context, leadership: Leadership, served: Served): boolean {
  if (served.call.type !== 'acquire') return false;
  const ending = leadership.waits.attachments.get(served.call.requestId)?.ending;
  ending?.waiting.push(() => {
    startAgain(context, leadership, served);
  });
  return ending !== undefined;
}

function startAgain(context: Context, leadership: Leadership, served: Served): void {
  if (!served.done) startAcquire(context, leadership, served);
}

/** Returns the skip list and the timestamp for a command that may free `domain`. */
function freeing(context: Context, leadership: Leadership, domain: Domain): Passing & Stamped {
  return { detached: passedOver(context, leadership, nameOf(domain)), atUnixMs: context.time.unixMs };
}

function propose(context: Context, leadership: Leadership, command: Command, served: Served): void {
  const effect = tryPropose(context, leadership, command, served);
  if (effect.type !== 'proposed') rejected(context, leadership, served, effect);
}

function rejected(context: Context, leadership: Leadership, served: Served, effect: RaftEffect): void {
  assert(effect.type === 'rejected', () => `a proposal had the unexpected effect ${effect.type}`);
  switch (effect.reason) {
    case 'uncommittedLimit': {
      context.meter?.refused();
      const most = context.options.maxUncommittedBytes;
      const limit =
        served.call.type === 'acquire'
          ? `${acquireBytes(context)} bytes wait to be committed, of ${most} at most: acquires are rejected first`
          : `${most} bytes wait to be committed`;
      refuse(context, served, 'OVERLOADED', `more than ${limit}`);
      return;
    }
    case 'unappliedLimit':
      context.meter?.refused();
      refuse(
        context,
        served,
        'OVERLOADED',
        `more than ${context.options.maxUnappliedEntries} entries wait to be applied`,
      );
      return;
    case 'transferring':
      // The transfer ends within an election timeout. The request then starts here, or is routed to the new leader.
      leadership.waiting.push(served);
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
export function answerEntry(context: Context, leadership: Leadership, entry: PendingEntry, applied: Applied): void {
  const { served } = entry;
  if (served === undefined || served.done) return;
  const { result } = applied;
  // Another Acquire of this id may have been in flight when its EndWait was proposed. The EndWait revokes that grant.
  if (result.type === 'granted' && waitsForItsEnd(context, leadership, served)) return;
  if (result.type === 'granted') answerGranted(context, leadership, served, result.lease);
  else if (result.type === 'queued') holdCall(context, leadership, served, result.waiter);
  else answerResult(context, served, result);
}
