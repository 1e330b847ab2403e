/**
 * The lifecycle of the leader's state. It is created when this node is elected and starts serving when its no-op is
 * applied. All of it is discarded at step-down, so no timer or request survives into a later term.
 */
import { assert } from '../../base/assert.js';
import { isLeader } from '../raft/view.js';
import { continueAdoption } from './access/adoption.js';
import * as access from './access/state.js';
import { continueCheckpoints } from './expiry/before-transfer.js';
import { proposeClearCheckpoints } from './expiry/renewal.js';
import * as expiry from './expiry/state.js';
import { inheritTimers } from './expiry/tracking.js';
import { clearAlarm } from './health/alarms.js';
import { inheritCoolDowns } from './holds/cool-down.js';
import * as holds from './holds/state.js';
import { returnRequests, serveWaiting } from './leader/dispatch.js';
import * as leader from './leader/state.js';
import * as lifelines from './lifelines/state.js';
import { advanceMemberWork } from './membership/change.js';
import * as membership from './membership/state.js';
import * as repair from './repair/state.js';
import { continueAdvance, startAdvance } from './revisions/advance.js';
import * as revisions from './revisions/state.js';
import * as schedules from './schedules/state.js';
import * as snapshot from './snapshot/state.js';
import { abortSnapshots } from './snapshot/transfer.js';
import { type Context, type Leadership, log } from './state.js';
import { inheritWaiters } from './waiters/queue.js';
import * as waiters from './waiters/state.js';

/** Creates or discards the leader's state after the Raft role, term or leader changed. */
export function syncLeadership(context: Context): void {
  const { raft } = context;
  const { term } = raft.hard;
  const leads = isLeader(raft);
  const { leadership } = context;
  if (leadership !== undefined && (!leads || leadership.term !== term)) {
    context.leadership = undefined;
    // Only a leader updates these alarms, so a follower would never clear them.
    clearAlarm(context, 'headroom');
    clearAlarm(context, 'clock');
    abortSnapshots(context);
    returnRequests(context, leadership);
    log(context, 'info', 'stopped leading', { term: leadership.term });
  }
  if (leads && context.leadership === undefined) {
    context.leadership = {
      term,
      ready: undefined,
      ...leader.createLeaderState(context.options.stepBudget),
      access: access.createLeaderState(),
      expiry: expiry.createLeaderState(),
      holds: holds.createLeaderState(),
      lifelines: lifelines.createLeaderState(),
      membership: membership.createLeaderState(raft),
      repair: repair.createLeaderState(),
      revisions: revisions.createLeaderState(),
      schedules: schedules.createLeaderState(),
      snapshot: snapshot.createLeaderState(),
      waiters: waiters.createLeaderState(),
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
  inheritTimers(context, leadership);
  inheritWaiters(context, leadership);
  inheritCoolDowns(context, leadership);
  startAdvance(context, leadership);
  continueAdoption(context, leadership);
  serveWaiting(context, leadership);
}

/** Continues the leader's work that waits for no timer. Called at the end of each step. */
export function finishLeaderStep(context: Context, leadership: Leadership): void {
  if (leadership.ready !== undefined && continueAdvance(context, leadership)) serveWaiting(context, leadership);
  if (leadership.ready !== undefined && continueAdoption(context, leadership)) serveWaiting(context, leadership);
  proposeClearCheckpoints(context, leadership);
  continueCheckpoints(context, leadership);
  advanceMemberWork(context, leadership);
}
