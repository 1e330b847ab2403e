/**
 * The lifecycle of the leader's state. It is created when this node is elected and starts serving when its no-op is
 * applied. All of it is discarded at step-down, so no timer or request survives into a later term.
 */
import { assert } from '../base/assert.js';
import { IntegerMap } from '../base/collections/integer-map.js';
import { StringMap } from '../base/collections/string-map.js';
import { liveLeases } from '../lease/lookup.js';
import { isLeader } from '../raft/view.js';
import { continueCheckpoints } from './expiry/before-transfer.js';
import { createClock, inheritLeases, startInheritedTimers } from './expiry/clock.js';
import { scanCoolDowns, inheritCoolDowns } from './expiry/cool-down.js';
import { freezeLeftMs, scanHolds } from './expiry/holds.js';
import { proposeDue } from './expiry/propose-due.js';
import { proposeClearCheckpoints } from './expiry/renewal.js';
import { advanceMemberWork, inheritedChange } from './membership/change.js';
import { returnRequests, serveWaiting } from './requests/dispatch.js';
import { OpenRequests } from './requests/open-requests.js';
import { createPacedQueue } from './requests/pacing.js';
import { proposeInternal } from './requests/propose.js';
import { continueAdvance, followClocks, startAdvance } from './revisions/advance.js';
import { checkHeadroom } from './revisions/headroom.js';
import { createRevisionState } from './revisions/state.js';
import { type Context, type Leadership, log } from './state.js';
import { createTimerWheel } from './timer-wheel.js';
import { createWaits, grantFreezeEnded, inheritWaiters } from './waiters/queue.js';
import { scanWaits } from './waiters/timeouts.js';

/** Creates or discards the leader's state after the Raft role, term or leader changed. */
export function syncLeadership(context: Context): void {
  const { raft } = context;
  const { term } = raft.hard;
  const leads = isLeader(raft);
  const { leadership } = context;
  if (leadership !== undefined && (!leads || leadership.term !== term)) {
    context.leadership = undefined;
    // Only a leader updates these alarms, so a follower would never clear them.
    context.alarms.delete('headroom');
    context.alarms.delete('clock');
    for (const { to, keepUntil } of context.outgoing.values()) {
      if (keepUntil === undefined) context.out.push({ type: 'abortSnapshot', to });
    }
    context.outgoing.clear();
    returnRequests(context, leadership);
    log(context, 'info', 'stopped leading', { term: leadership.term });
  }
  if (leads && context.leadership === undefined) {
    context.leadership = {
      term,
      ready: undefined,
      revisions: createRevisionState(),
      requests: new OpenRequests(),
      pending: new IntegerMap(),
      rounds: [],
      clock: createClock(),
      leasesInFlight: 0,
      clearsWanted: [],
      beforeTransfer: undefined,
      waiting: [],
      holderCalls: createPacedQueue(context.options.stepBudget),
      largeRenewals: createPacedQueue(context.options.stepBudget),
      otherCalls: createPacedQueue(context.options.stepBudget),
      proposedFootprint: 0,
      waits: createWaits(),
      coolDownTimers: new StringMap(),
      coolDownsDue: createTimerWheel(),
      inheritedCoolDowns: undefined,
      holdScan: { dueAt: 0, domains: undefined },
      endHoldProposed: false,
      sentSnapshot: new Set(),
      memberWork: [],
      memberChange: inheritedChange(context),
    };
    log(context, 'info', 'elected leader', { term });
  }
}

/**
 * Starts the timers and the queued requests once the leader's no-op is applied. Every Expire of an earlier term has
 * then been applied or can never commit, so none can end a lease that this leader renews.
 */
export function becomeReady(context: Context, leadership: Leadership): void {
  assert(leadership.ready === undefined, () => `the leader of term ${leadership.term} is already ready`);
  const { nowMs } = context.time;
  leadership.ready = { since: nowMs };
  inheritLeases(leadership.clock, liveLeases(context.lease), nowMs, context.checkpointDeadlines);
  inheritWaiters(context, leadership);
  inheritCoolDowns(context, leadership);
  startAdvance(context, leadership);
  serveWaiting(context, leadership);
}

/** Continues the leader's work that waits for no timer. Called at the end of each step. */
export function finishLeaderStep(context: Context, leadership: Leadership): void {
  if (leadership.ready !== undefined && continueAdvance(context, leadership)) serveWaiting(context, leadership);
  proposeClearCheckpoints(context, leadership);
  continueCheckpoints(context, leadership);
  advanceMemberWork(context, leadership);
}

/**
 * Proposes the internal commands that are due. Called after the step's other events, so pending renewals come first.
 */
export function leaderTick(context: Context, leadership: Leadership): void {
  const { ready, clock } = leadership;
  if (ready === undefined) return;
  startInheritedTimers(clock, context.options.timersPerTick);
  if (!leadership.revisions.grantsBlocked) proposeDue(context, leadership);
  if (context.lease.holding && !leadership.endHoldProposed && freezeLeftMs(context) <= 0) {
    const resume = (): void => {
      if (!context.lease.holding) grantFreezeEnded(context, leadership);
      serveWaiting(context, leadership);
    };
    const command = { type: 'endHold', term: leadership.term } as const;
    leadership.endHoldProposed = proposeInternal(context, leadership, command, { resume }) !== undefined;
  }
  scanWaits(context, leadership);
  scanCoolDowns(context, leadership);
  scanHolds(context, leadership);
  followClocks(context, leadership);
  checkHeadroom(context, leadership);
}
