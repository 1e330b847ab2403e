/**
 * The lifecycle of the leader's state. It is created when this node is elected and starts serving when its no-op is
 * applied. All of it is discarded at step-down, so no timer or request survives into a later term.
 */
import { assert } from '../base/assert.js';
import { IntegerMap } from '../base/collections/integer-map.js';
import { StringMap } from '../base/collections/string-map.js';
import { MIN_REVISION_HEADROOM_US } from '../base/limits.js';
import { revisionAt } from '../base/revision.js';
import { leaseOf, liveLeases } from '../lease/lookup.js';
import { isLeader, lastIndex } from '../raft/view.js';
import { batches } from './batches.js';
import {
  createClock,
  enqueue,
  expireIgnored,
  takeDue,
  inheritLeases,
  type LeaseTimer,
  startInheritedTimers,
} from './expiry/clock.js';
import { scanCoolDowns, inheritCoolDowns } from './expiry/cool-down.js';
import { isCheckpointed } from './expiry/renewal.js';
import { inheritedChange } from './membership/change.js';
import { returnRequests, serveWaiting } from './requests/dispatch.js';
import { OpenRequests } from './requests/open-requests.js';
import { createPacedQueue, waitingSince } from './requests/pacing.js';
import { proposeInternal } from './requests/propose.js';
import { type Context, type Leadership, log } from './state.js';
import { createTimerWheel, MAX_DUE_PER_TICK } from './timer-wheel.js';
import { createWaits, grantFreezeEnded, inheritWaiters } from './waiters/queue.js';
import { freeingBatches } from './waiters/skip.js';
import { scanWaits } from './waiters/timeouts.js';

/** The delay before retrying a proposal that a leadership transfer or overload blocked, in milliseconds. */
const RETRY_MS = 50;
/**
 * The leases that one tick may put into Expire and Checkpoint entries: half of the {@link MAX_DUE_PER_TICK} that may be
 * in flight. One half is then replicated while the other is applied, so the leader and followers work in parallel.
 */
const LEASES_PER_TICK = MAX_DUE_PER_TICK / 2;

/** Creates or discards the leader's state after the Raft role, term or leader changed. */
export function syncLeadership(context: Context): void {
  const { raft } = context;
  const { term } = raft.hard;
  const leads = isLeader(raft);
  const { leadership } = context;
  if (leadership !== undefined && (!leads || leadership.term !== term)) {
    context.leadership = undefined;
    // Only a leader updates this alarm, so a follower would never clear it.
    context.alarms.delete('headroom');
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
      requests: new OpenRequests(),
      pending: new IntegerMap(),
      rounds: [],
      clock: createClock(),
      leasesInFlight: 0,
      clearsWanted: [],
      waiting: [],
      holderCalls: createPacedQueue(context.options.stepBudget),
      largeRenewals: createPacedQueue(context.options.stepBudget),
      otherCalls: createPacedQueue(context.options.stepBudget),
      proposedFootprint: 0,
      waits: createWaits(),
      coolDownTimers: new StringMap(),
      coolDownsDue: createTimerWheel(),
      inheritedCoolDowns: undefined,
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
  inheritLeases(leadership.clock, liveLeases(context.lease), nowMs);
  inheritWaiters(context, leadership);
  inheritCoolDowns(context, leadership);
  serveWaiting(context, leadership);
}

/**
 * Proposes the internal commands that are due. Called after the step's other events, so pending renewals come first.
 */
export function leaderTick(context: Context, leadership: Leadership): void {
  const { ready, clock } = leadership;
  if (ready === undefined) return;
  const { nowMs } = context.time;
  startInheritedTimers(clock, context.options.timersPerTick);
  // Limits the leases in flight, so that client calls do not queue behind a mass expiry.
  const limit = Math.min(LEASES_PER_TICK, Math.max(0, MAX_DUE_PER_TICK - leadership.leasesInFlight));
  // A renewal that arrived in time may still wait for its step, and its lease must not expire meanwhile.
  const dueAt = Math.min(nowMs, waitingSince(leadership.holderCalls), waitingSince(leadership.largeRenewals));
  const due = takeDue(clock, dueAt, limit, (timer) => isCheckpointed(context, timer));
  proposeExpire(context, leadership, due.expire);
  proposeCheckpoints(context, leadership, due.checkpoint);
  if (context.lease.holding && !leadership.endHoldProposed && nowMs - ready.since >= context.genesis.holdMs) {
    const resume = (): void => {
      if (!context.lease.holding) grantFreezeEnded(context, leadership);
    };
    const command = { type: 'endHold', term: leadership.term } as const;
    leadership.endHoldProposed = proposeInternal(context, leadership, command, { resume }) !== undefined;
  }
  scanWaits(context, leadership);
  scanCoolDowns(context, leadership);
  checkHeadroom(context);
}

function proposeExpire(context: Context, leadership: Leadership, due: readonly LeaseTimer[]): void {
  const { clock } = leadership;
  const parts = freeingBatches(
    context,
    leadership,
    due,
    ({ domain }) => domain,
    ({ domain }) => 24 + domain.length,
  );
  for (const part of parts) {
    const batch = part.map(({ item }) => item);
    const leases = part.map(({ item: { domain, token }, detached }) => {
      const lease = leaseOf(context.lease, domain);
      assert(lease?.token === token, () => `the timer of ${domain} does not belong to its live lease`);
      return { domain, token, version: lease.version, detached };
    });
    const atUnixMs = context.time.unixMs;
    const command = { type: 'expire', term: leadership.term, leases, atUnixMs } as const;
    const resume = (): void => {
      // Applying the entry removed the timers of the expired leases. For the others, the Expire had no effect.
      for (const timer of batch) {
        if (timer.live && timer.expiring !== undefined) {
          for (const each of expireIgnored(clock, timer, context.time.nowMs)) each();
        }
      }
    };
    const frees = part.map(({ name }) => name);
    const index = proposeInternal(context, leadership, command, { resume, frees });
    if (index !== undefined) leadership.leasesInFlight += batch.length;
    for (const timer of batch) {
      if (index === undefined) enqueue(clock, timer, context.time.nowMs + RETRY_MS);
      else timer.expiring = [];
    }
  }
}

function proposeCheckpoints(context: Context, leadership: Leadership, due: readonly LeaseTimer[]): void {
  const { nowMs } = context.time;
  for (const batch of batches(due, ({ domain }) => 24 + domain.length)) {
    const leases = batch.map(({ domain, token, deadline }) => ({
      domain,
      token,
      leftMs: Math.max(0, Math.ceil(deadline - nowMs)),
    }));
    const index = proposeInternal(context, leadership, { type: 'checkpoint', leases }, { exempt: false });
    if (index !== undefined) leadership.leasesInFlight += batch.length;
    for (const timer of batch) {
      if (index !== undefined) timer.checkpointIndex = index;
      enqueue(leadership.clock, timer, index === undefined ? nowMs + RETRY_MS : timer.deadline);
    }
  }
}

/** Microseconds by which the wall clock is ahead of the last revision; negative when it is behind. */
export function revisionHeadroomUs({ genesis, raft, time }: Readonly<Context>): number {
  return time.unixMs * 1_000 - revisionAt(genesis.history, lastIndex(raft));
}

/**
 * Warns if a new bootstrap might choose a base below the tokens already issued. A young cluster's revision is always
 * close to the clock. The alarm therefore needs less than an hour of headroom, and also revisions that have used more
 * than half of the time since the base. A base that is ahead of the clock meets both conditions.
 */
function checkHeadroom(context: Context): void {
  const { history } = context.genesis;
  const nowUs = context.time.unixMs * 1_000;
  const headroomUs = revisionHeadroomUs(context);
  if (headroomUs >= MIN_REVISION_HEADROOM_US || headroomUs >= (nowUs - history.base) / 2) {
    context.alarms.delete('headroom');
    return;
  }
  const known = context.alarms.has('headroom');
  const seconds = Math.floor(Math.abs(headroomUs) / 1_000_000);
  const text =
    `the next revision is ${headroomUs < 0 ? `${seconds} s ahead of` : `only ${seconds} s behind`} the wall clock ` +
    '(caused by a floor, a fast clock at bootstrap, or a clock that is now behind): bootstrapping this cluster again needs --floor';
  context.alarms.set('headroom', text);
  if (!known) log(context, 'warn', text);
}
