/** Decides the leader's next step for one schedule. See docs/internals/schedules.md. */
import { FIRST_RETRY_MS, MAX_RETRY_MS, sameSpec, type ScheduleSpec } from '../../../base/schedules.js';
import { queueOf } from '../../lease/lookup.js';
import { attemptOf } from '../../lease/runs.js';
import type { Schedule } from '../../lease/types.js';
import type { Context } from '../state.js';
import { isSuspended, latestRun, oldestRun, runAfter } from './due-times.js';
import type { ScheduleTimer } from './state.js';

/** A step to propose, or the time until the schedule may need one. Without a change, Infinity is for ever. */
export type Plan =
  | { readonly type: 'open'; readonly dueAtUnixMs: number }
  | { readonly type: 'terms'; readonly terms: ScheduleSpec }
  | { readonly type: 'wait'; readonly ms: number };

const NO_STEP: Plan = { type: 'wait', ms: Infinity };

/** Returns the next step at the wall-clock time `unixMs`. */
export function planStep(context: Context, schedule: Schedule, timer: ScheduleTimer, unixMs: number): Plan {
  const run = planRun(context, schedule, timer, unixMs);
  const terms = wantedTerms(context, schedule, unixMs);
  if (terms === undefined) return run;
  const keptMs = timer.keepsTermsUntil - context.time.nowMs;
  if (keptMs <= 0) return { type: 'terms', terms };
  return run.type === 'wait' ? { type: 'wait', ms: Math.min(run.ms, keptMs) } : run;
}

function planRun(context: Context, schedule: Schedule, timer: ScheduleTimer, unixMs: number): Plan {
  const { calendar, lease } = context;
  const { domain, isOpen, dueAtUnixMs, terms } = schedule;
  if (attemptOf(lease, domain) !== undefined || (isOpen && !terms.latestOnly)) return NO_STEP;
  // An open run that nobody has taken gives way to a later one.
  const due = isOpen ? runAfter(calendar, schedule, dueAtUnixMs) : oldestRun(calendar, schedule);
  if (typeof due !== 'number') return NO_STEP;
  const hasFailed = !isOpen && dueAtUnixMs > 0;
  const waitMs = hasFailed ? retryLeftMs(context, schedule, timer) : due - unixMs;
  if (waitMs > 0) return { type: 'wait', ms: waitMs };
  if (isSuspended(schedule, due, unixMs)) return NO_STEP;
  return { type: 'open', dueAtUnixMs: terms.latestOnly ? latestRun(calendar, schedule, due, unixMs) : due };
}

/** Returns what is left of the delay after the last failure. Once it is set, no step of the wall clock changes it. */
export function retryLeftMs({ time }: Context, { failures, lastError }: Schedule, timer: ScheduleTimer): number {
  if (lastError === undefined) return 0;
  if (timer.retry?.after !== lastError) {
    const delayMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** (failures - 1));
    // An earlier leader may have seen the failure. Frequent elections must not postpone the retry for ever.
    const passedMs = Math.max(0, time.unixMs - lastError.atUnixMs);
    timer.retry = { after: lastError, at: time.nowMs + delayMs - passedMs };
  }
  return timer.retry.at - time.nowMs;
}

/**
 * Returns the terms of the newest waiter, if no replica names the current terms any more. During a deployment, the schedule thus
 * changes once, when the last old replica has gone.
 */
function wantedTerms({ lease, calendar }: Context, schedule: Schedule, unixMs: number): ScheduleSpec | undefined {
  const { domain, terms, earlier } = schedule;
  const queue = queueOf(lease, domain);
  if (sameSpec(attemptOf(lease, domain)?.schedule, terms) || queue.some((waiter) => sameSpec(waiter.schedule, terms)))
    return undefined;
  // The success of a triggered run would also finish the runs of the new terms before its due time.
  if (schedule.dueAtUnixMs > unixMs) return undefined;
  const due = oldestRun(calendar, schedule);
  // A schedule remembers one change, and a wrong clock must not date it.
  if (typeof due === 'number' && (due <= (earlier?.untilUnixMs ?? 0) || isSuspended(schedule, due, unixMs)))
    return undefined;
  return queue.at(-1)?.schedule;
}
