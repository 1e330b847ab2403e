/** Describes the schedules for operators. Only a leader has the clock and the timers for that. */
import type { Domain } from '../../../base/ids.js';
import type { LimitCheckView } from '../../../base/missed-work.js';
import { roughDuration } from '../../../base/rough-duration.js';
import {
  LATE_AFTER_MS,
  type ListSchedulesAnswer,
  type ListSchedulesCall,
  sameSpec,
  type ScheduleState,
  type ScheduleView,
} from '../../../base/schedules.js';
import { queueOf } from '../../lease/lookup.js';
import { namesFrom } from '../../lease/names.js';
import { attemptOf, isAhead } from '../../lease/runs.js';
import type { Schedule } from '../../lease/types.js';
import { uncontradictedUnixMs } from '../revisions/clocks.js';
import type { Context, Leadership } from '../state.js';
import { isSuspended, oldestRun, runAfter } from './due-times.js';
import { retryLeftMs } from './plan.js';
import { timerOf } from './tick.js';

/** A schedule takes up to 4 kB, and a page at most 1 MiB. */
const PAGE_SIZE = 200;
/** Each reported problem becomes a time series, so their number is limited. */
const MAX_PROBLEMS = 100;

/** The leader's response to ListSchedules. */
export function schedulesResponse(
  context: Context,
  leadership: Leadership,
  { prefix, after, exact }: ListSchedulesCall,
): ListSchedulesAnswer {
  const { schedules, scheduleNames } = context.lease;
  const unixMs = uncontradictedUnixMs(context, leadership);
  const found = exact ? [prefix as Domain] : namesFrom(scheduleNames.sorted(), prefix, after, PAGE_SIZE + 1);
  const page = found.slice(0, PAGE_SIZE).flatMap((domain) => schedules.get(domain) ?? []);
  return {
    type: 'listSchedules',
    schedules: page.map((schedule) => viewOf(context, leadership, schedule, unixMs)),
    next: found.length > PAGE_SIZE ? (page.at(-1)?.domain ?? '') : '',
  };
}

/** Returns the first schedules that are suspended, failing or late, as missed work. A follower returns none. */
export function missedRuns(context: Context): LimitCheckView[] {
  const { leadership, lease, calendar } = context;
  if (leadership?.ready === undefined || lease.schedules.size === 0) return [];
  const unixMs = uncontradictedUnixMs(context, leadership);
  const problems: LimitCheckView[] = [];
  for (const schedule of lease.schedules.values()) {
    const limit = problemOf(context, schedule, unixMs);
    if (limit === undefined) continue;
    const due = oldestRun(calendar, schedule);
    const ageMs = typeof due === 'number' ? Math.max(0, unixMs - due) : 0;
    problems.push({ domain: schedule.domain, limit, limitMs: LATE_AFTER_MS, ageMs, verdict: 'exceeded' });
    if (problems.length === MAX_PROBLEMS) break;
  }
  return problems;
}

function problemOf(context: Context, schedule: Schedule, unixMs: number): string | undefined {
  const state = stateOf(context, schedule, unixMs);
  if (state === 'suspended') return state;
  if (schedule.failures > 0) return 'failing';
  return isLate(context, schedule, state, unixMs) ? 'late' : undefined;
}

function stateOf({ lease, calendar }: Context, schedule: Schedule, unixMs: number): ScheduleState {
  if (attemptOf(lease, schedule.domain) !== undefined) return 'running';
  if (schedule.isOpen) return 'due';
  const due = oldestRun(calendar, schedule);
  if (typeof due !== 'number' || isSuspended(schedule, due, unixMs)) return 'suspended';
  if (schedule.dueAtUnixMs > 0) return 'retrying';
  return due <= unixMs ? 'due' : 'idle';
}

/** A long job is not late while it runs, until it delays the next run. */
function isLate({ calendar }: Context, schedule: Schedule, state: ScheduleState, unixMs: number): boolean {
  if (state === 'idle') return false;
  const waiting = runAfter(calendar, schedule, state === 'running' ? schedule.dueAtUnixMs : schedule.doneUntilUnixMs);
  return typeof waiting === 'number' && unixMs - waiting > LATE_AFTER_MS;
}

function viewOf(context: Context, leadership: Leadership, schedule: Schedule, unixMs: number): ScheduleView {
  const { calendar, lease } = context;
  const { domain, terms, failures, lastSuccess, lastError, lastSkip } = schedule;
  const state = stateOf(context, schedule, unixMs);
  const oldest = oldestRun(calendar, schedule);
  const isDue = typeof oldest === 'number' && (schedule.dueAtUnixMs > 0 || oldest <= unixMs);
  const next = isDue ? runAfter(calendar, schedule, oldest) : oldest;
  const holder = attemptOf(lease, domain);
  const replicas = holder === undefined ? queueOf(lease, domain) : [holder, ...queueOf(lease, domain)];
  const others = replicas.filter((replica) => !sameSpec(replica.schedule, terms)).length;
  const keeper = replicas.find((replica) => sameSpec(replica.schedule, terms));
  const sentences = [stateText(context, leadership, schedule, state, unixMs)];
  if (replicas.length === 0) sentences.push('No replica waits for it: start the program.');
  if (others > 0)
    sentences.push(
      `${others} of ${replicas.length} replicas name another schedule, which applies once the others have stopped.`,
    );
  if (others > 0 && keeper !== undefined) sentences.push(`${keeper.holder} still names the current schedule.`);
  return {
    domain,
    spec: terms,
    state,
    explanation: sentences.join(' '),
    run: isDue ? { dueAtUnixMs: oldest, attempt: failures + 1 } : undefined,
    nextDueAtUnixMs: typeof next === 'number' ? next : 0,
    late: isLate(context, schedule, state, unixMs),
    replicas: replicas.length,
    lastSuccess,
    lastError,
    lastSkip,
  };
}

function stateText(
  context: Context,
  leadership: Leadership,
  schedule: Schedule,
  state: ScheduleState,
  unixMs: number,
): string {
  const { domain, failures, lastError } = schedule;
  const due = oldestRun(context.calendar, schedule);
  if (typeof due !== 'number')
    return `The leader cannot compute a due time: ${due.problem}. Upgrade its node, or give the replicas another schedule.`;
  const age = roughDuration(Math.abs(unixMs - due));
  const run = due <= unixMs ? `the run that was due ${age} ago` : `the run that is due in ${age}`;
  switch (state) {
    case 'running':
      return `${attemptOf(context.lease, domain)?.holder ?? ''} holds attempt ${failures + 1} at ${run}.`;
    case 'retrying': {
      const left = roughDuration(Math.ceil(Math.max(0, retryLeftMs(context, schedule, timerOf(leadership, domain)))));
      return `Attempt ${failures} at ${run} has not succeeded, and the next begins in ${left}. See the log of ${lastError?.by ?? ''}.`;
    }
    case 'due':
      return `No replica holds ${run}.${obstacleText(context, schedule)}`;
    case 'suspended':
      return suspensionText(schedule, age, unixMs);
    case 'idle':
    case 'unspecified':
      return `The next run is due in ${age}.`;
  }
}

function obstacleText({ lease }: Context, { domain }: Schedule): string {
  if (lease.grantsFrozen) return ' All grants are frozen after a bootstrap or a restore.';
  const isBlocked = lease.leases.has(domain) || lease.shared.has(domain) || lease.coolDowns.has(domain);
  return isBlocked ? ` A cool-down or a lease without a schedule blocks it: see fencepost get ${domain}.` : '';
}

function suspensionText(schedule: Schedule, age: string, unixMs: number): string {
  const skip = `fencepost schedule skip ${schedule.domain} --all`;
  if (isAhead(schedule, unixMs)) {
    const ahead = roughDuration(schedule.steppedAtUnixMs - unixMs);
    return `The schedule is ${ahead} ahead of the nodes' clocks. Set them if they are wrong, and otherwise run ${skip}.`;
  }
  return (
    `The oldest missed run was due ${age} ago. Set the nodes' clocks if they are wrong. Otherwise catch up with ` +
    `fencepost schedule trigger ${schedule.domain}, or give the missed runs up with ${skip}.`
  );
}
