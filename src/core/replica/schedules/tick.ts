/** Keeps a timer for each schedule, and proposes the steps that are due. */
import { NO_ITEMS } from '../../../base/collections/short-list.js';
import type { Domain } from '../../../base/ids.js';
import { sameSpec } from '../../../base/schedules.js';
import type { Command } from '../../lease/commands.js';
import { termsCharacters } from '../../lease/size.js';
import type { Applied, Schedule } from '../../lease/types.js';
import { itemBytes } from '../batches.js';
import { proposeInternal } from '../leader/propose.js';
import { majorityClock, uncontradictedUnixMs } from '../revisions/clocks.js';
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { dropDue, nextDueAt, setDue, takeDue } from '../timer-wheel.js';
import { offer } from '../waiters/queue.js';
import { freeingBatches } from '../waiters/skip.js';
import { type Plan, planStep } from './plan.js';
import type { ScheduleTimer } from './state.js';

/** The schedules that one tick plans. Each may need a search of the calendar. */
const PLANS_PER_TICK = 250;
/** If the wall clock moves by more than this many milliseconds against the monotonic one, all timers are set again. */
const MAX_CLOCK_SHIFT_MS = 50;
/** The delay before a blocked proposal is retried, in milliseconds. */
const RETRY_MS = 50;
/** The time in which a replica queues again after its run, in milliseconds. */
const REQUEUE_MS = 5_000;

interface Step {
  readonly schedule: Schedule;
  readonly timer: ScheduleTimer;
  readonly plan: Exclude<Plan, { readonly type: 'wait' }>;
}

export function tick(context: Context, leadership: Leadership): void {
  const { schedules } = context.lease;
  // A new leader may have a wrong clock, and learns that from the first heartbeat replies.
  if (schedules.size === 0 || !majorityClock(context, leadership).reported) return;
  const { nowMs } = context.time;
  const unixMs = uncontradictedUnixMs(context, leadership);
  const due = takeDue(leadership.schedules.due, nowMs, PLANS_PER_TICK);
  const timers = new Set([...due, ...scan(context, leadership, unixMs - nowMs, PLANS_PER_TICK - due.length)]);
  const steps: Step[] = [];
  for (const timer of timers) {
    const schedule = schedules.get(timer.domain);
    if (schedule === undefined) continue;
    const plan = planStep(context, schedule, timer, unixMs);
    setDue(leadership.schedules.due, timer, plan.type === 'wait' ? nowMs + plan.ms : Infinity);
    if (plan.type !== 'wait') steps.push({ schedule, timer, plan });
  }
  propose(context, leadership, steps, unixMs);
}

export function dueAt(context: Context, leadership: Leadership, horizon: number): number {
  if (context.lease.schedules.size === 0) return Infinity;
  const { due, unscanned } = leadership.schedules;
  const offsetMs = uncontradictedUnixMs(context, leadership) - context.time.nowMs;
  return unscanned !== undefined || hasShifted(leadership, offsetMs) ? EVERY_TICK : nextDueAt(due, horizon);
}

function hasShifted({ schedules }: Leadership, offsetMs: number): boolean {
  return Math.abs(offsetMs - (schedules.offsetMs ?? Infinity)) > MAX_CLOCK_SHIFT_MS;
}

/** Returns the next timers to set after an election or a step of the wall clock. */
function scan({ lease }: Context, leadership: Leadership, offsetMs: number, limit: number): ScheduleTimer[] {
  const { schedules } = leadership;
  if (hasShifted(leadership, offsetMs) && schedules.unscanned === undefined) {
    schedules.offsetMs = offsetMs;
    schedules.unscanned = lease.schedules.keys();
  }
  const timers: ScheduleTimer[] = [];
  while (schedules.unscanned !== undefined && timers.length < limit) {
    const next = schedules.unscanned.next();
    if (next.done === true) schedules.unscanned = undefined;
    else timers.push(timerOf(leadership, next.value));
  }
  return timers;
}

function propose(context: Context, leadership: Leadership, all: readonly Step[], atUnixMs: number): void {
  const bytesOf = ({ schedule, plan }: Step): number =>
    itemBytes(schedule) + (plan.type === 'terms' ? 16 + termsCharacters(plan.terms) : 0);
  for (const part of freeingBatches(context, leadership, all, ({ schedule }) => schedule.domain, bytesOf)) {
    const steps = part.map(({ item: { schedule, plan }, skippedWaiters }) => ({
      domain: schedule.domain,
      version: schedule.version,
      dueAtUnixMs: plan.type === 'open' ? plan.dueAtUnixMs : undefined,
      terms: plan.type === 'terms' ? plan.terms : undefined,
      skippedWaiters,
    }));
    const frees = part.map(({ name }) => name);
    if (proposeInternal(context, leadership, { type: 'stepSchedules', steps, atUnixMs }, { frees }) !== undefined)
      continue;
    for (const { item } of part) setDue(leadership.schedules.due, item.timer, context.time.nowMs + RETRY_MS);
  }
}

/** Plans the schedules again that an entry has touched. `command` is undefined for a no-op or a configuration. */
export function settleSchedules(
  context: Context,
  leadership: Leadership,
  applied: Applied,
  command: Command | undefined,
): void {
  const { lease: state, time } = context;
  if (state.schedules.size === 0 && leadership.schedules.timers.size === 0) return;
  for (const { domain } of changedBy(command)) {
    planSoon(context, leadership, domain);
    // The entry may have skipped a waiter that has called again since.
    offer(context, leadership, domain);
  }
  if (applied.queued?.schedule !== undefined) planSoon(context, leadership, applied.queued.domain);
  for (const waiter of applied.left) if (waiter.schedule !== undefined) planSoon(context, leadership, waiter.domain);
  for (const { lease } of applied.ended) {
    if (lease.schedule === undefined) continue;
    if (sameSpec(lease.schedule, state.schedules.get(lease.domain)?.terms))
      timerOf(leadership, lease.domain).keepsTermsUntil = time.nowMs + REQUEUE_MS;
    planSoon(context, leadership, lease.domain);
  }
}

function changedBy(command: Command | undefined): readonly { readonly domain: Domain }[] {
  if (command?.type === 'stepSchedules') return command.steps;
  return command?.type === 'changeSchedule' ? [command] : NO_ITEMS;
}

function planSoon({ lease, time }: Context, leadership: Leadership, domain: Domain): void {
  const { due, timers } = leadership.schedules;
  const timer = timerOf(leadership, domain);
  if (lease.schedules.has(domain)) setDue(due, timer, time.nowMs);
  else {
    dropDue(due, timer);
    timers.delete(domain);
  }
}

/** Returns the leader's timer for a schedule. */
export function timerOf({ schedules }: Leadership, domain: Domain): ScheduleTimer {
  return schedules.timers.getOrInsertComputed(domain, () => ({
    domain,
    retry: undefined,
    keepsTermsUntil: -Infinity,
    dueAt: Infinity,
    bucketEntry: undefined,
  }));
}
