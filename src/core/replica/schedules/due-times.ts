/** Computes the due times of schedules. All times are Unix milliseconds. */
import { MAX_OVERDUE_MS, type ScheduleSpec } from '../../../base/schedules.js';
import { isAhead } from '../../lease/runs.js';
import type { Schedule } from '../../lease/types.js';
import type { Calendar } from '../ports.js';

/** A due time, or the reason why there is none. */
export type DueTime = ReturnType<Calendar['nextAfter']>;

/** Returns the first due time of `terms` after `afterUnixMs`. */
export function dueAfter(calendar: Calendar, { cron, timeZone, everyMs }: ScheduleSpec, afterUnixMs: number): DueTime {
  // Counting from the epoch gives every leader and every restored cluster the same due times.
  return cron === ''
    ? (Math.floor(afterUnixMs / everyMs) + 1) * everyMs
    : calendar.nextAfter(cron, timeZone, afterUnixMs);
}

/** Returns the schedule's first run after `afterUnixMs`. Up to their replacement, the earlier terms apply. */
export function runAfter(calendar: Calendar, { terms, earlier }: Schedule, afterUnixMs: number): DueTime {
  if (earlier === undefined || afterUnixMs >= earlier.untilUnixMs) return dueAfter(calendar, terms, afterUnixMs);
  const due = dueAfter(calendar, earlier.terms, afterUnixMs);
  return typeof due !== 'number' || due <= earlier.untilUnixMs ? due : dueAfter(calendar, terms, earlier.untilUnixMs);
}

/** Records are immutable, and every status request needs this time for every schedule. */
const oldestRuns = new WeakMap<Schedule, DueTime>();

/** Returns the run that was opened and is not finished, or else the next one. */
export function oldestRun(calendar: Calendar, schedule: Schedule): DueTime {
  if (schedule.dueAtUnixMs > 0) return schedule.dueAtUnixMs;
  return oldestRuns.getOrInsertComputed(schedule, () => runAfter(calendar, schedule, schedule.doneUntilUnixMs));
}

/** Returns the last run that is due at `unixMs`, or `firstUnixMs` if no later one is. A search by halves skips any backlog. */
export function latestRun(calendar: Calendar, schedule: Schedule, firstUnixMs: number, unixMs: number): number {
  const dueWithin = (afterUnixMs: number): number | undefined => {
    const due = runAfter(calendar, schedule, afterUnixMs);
    return typeof due === 'number' && due <= unixMs ? due : undefined;
  };
  let latest = firstUnixMs;
  let noneAfter = unixMs;
  for (let next = dueWithin(latest); next !== undefined; next = dueWithin(latest)) {
    const middle = Math.floor((next + noneAfter) / 2);
    const later = dueWithin(middle);
    if (later === undefined) noneAfter = middle;
    latest = later ?? next;
  }
  return latest;
}

/**
 * Whether the run `dueAtUnixMs` must wait for an operator. If all clocks are wrong by a year, a daily job would otherwise
 * run 365 times at once, and then not at all for a year.
 */
export function isSuspended(schedule: Schedule, dueAtUnixMs: number, unixMs: number): boolean {
  const isTooOld = unixMs - dueAtUnixMs > MAX_OVERDUE_MS && dueAtUnixMs > schedule.triggeredAtUnixMs;
  return isTooOld || isAhead(schedule, unixMs);
}
