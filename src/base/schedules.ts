/** Schedules as validated plain data. `ScheduleSpec` and `Schedule` in `lease.proto` are the reference. */
import type { Domain } from './ids.js';

/** The shortest interval of a schedule, in milliseconds. */
export const MIN_INTERVAL_MS = 100;
/** The longest interval, in milliseconds. Its field has 32 bits. */
export const MAX_INTERVAL_MS = 2 ** 32 - 1;
/** The longest cron expression, and the longest name of a time zone, in bytes. */
const MAX_CRON_BYTES = 255;
/** The delay after the first failure of a run, in milliseconds. It doubles with each further one. */
export const FIRST_RETRY_MS = 1_000;
/** The longest delay after a failure, in milliseconds. */
export const MAX_RETRY_MS = 300_000;
/**
 * A run that is older than this many milliseconds waits for an operator, because a wrong clock looks like a long outage.
 * Applying an entry depends on it, so a change needs a new cluster version.
 */
export const MAX_OVERDUE_MS = 30 * 86_400_000;
/** A run is late if it has waited for this many milliseconds. */
export const LATE_AFTER_MS = 60_000;

/** When a job is due. Either `cron` and `timeZone` are set, or `everyMs`. */
export interface ScheduleSpec {
  readonly cron: string;
  readonly timeZone: string;
  readonly everyMs: number;
  readonly latestOnly: boolean;
}

/** The other terms of an acquire that a schedule restricts. */
interface OtherTerms {
  readonly waitMs: number;
  readonly slots: number;
  readonly shared: boolean;
  readonly minHoldMs: number;
}

/** Returns the problems that need no calendar. Only the leader reads the expression and the time zone. */
export function scheduleProblems({ cron, timeZone, everyMs }: ScheduleSpec, other: OtherTerms): string[] {
  const problems: string[] = [];
  if ((cron === '') === (everyMs === 0)) problems.push('a schedule needs either a cron expression or an interval');
  else if (cron !== '' && timeZone === '')
    problems.push('a cron expression needs a time zone, such as UTC or Europe/Berlin');
  else if (cron === '' && timeZone !== '')
    problems.push('an interval has no time zone; leave it out, or use a cron expression');
  else if (cron === '' && everyMs < MIN_INTERVAL_MS)
    problems.push(`the interval is ${everyMs} ms; it must be at least ${MIN_INTERVAL_MS} ms`);
  if (![cron, timeZone].every((text) => text.length <= MAX_CRON_BYTES && /^[ -~]*$/.test(text)))
    problems.push(`a cron expression and a time zone each have at most ${MAX_CRON_BYTES} printable ASCII characters`);
  if (other.waitMs === 0) problems.push('an acquire with a schedule waits for its run; set wait_ms');
  if (other.slots > 1 || other.shared || other.minHoldMs > 0)
    problems.push('an acquire with a schedule cannot have slots, a minimum hold or sharing; leave them out');
  return problems;
}

/** Whether two requests name the same schedule, or both none. */
export function sameSpec(a: ScheduleSpec | undefined, b: ScheduleSpec | undefined): boolean {
  return (
    a?.cron === b?.cron && a?.timeZone === b?.timeZone && a?.everyMs === b?.everyMs && a?.latestOnly === b?.latestOnly
  );
}

/** Describes a schedule in a few words. `duration` formats milliseconds. */
export function specText(
  { cron, timeZone, everyMs, latestOnly }: ScheduleSpec,
  duration: (ms: number) => string,
): string {
  const when = cron === '' ? `every ${duration(everyMs)}` : `${cron} (${timeZone})`;
  return latestOnly ? `${when}, latest only` : when;
}

/** One attempt at a run. */
export interface RunView {
  readonly dueAtUnixMs: number;
  /** From 1. */
  readonly attempt: number;
}

/** How an attempt ended, or who skipped a run. */
export interface RunEnd {
  readonly dueAtUnixMs: number;
  readonly atUnixMs: number;
  readonly by: string;
  readonly note: string;
}

/** What a schedule is doing. */
export type ScheduleState = 'unspecified' | 'idle' | 'due' | 'running' | 'retrying' | 'suspended';

/** A schedule as operators see it. */
export interface ScheduleView {
  readonly domain: Domain;
  readonly spec: ScheduleSpec;
  readonly state: ScheduleState;
  readonly explanation: string;
  /** The oldest unfinished run, if one is due. */
  readonly run: RunView | undefined;
  /** The run after that, or 0 if its due time is unknown. */
  readonly nextDueAtUnixMs: number;
  readonly late: boolean;
  readonly replicas: number;
  readonly lastSuccess: RunEnd | undefined;
  readonly lastError: RunEnd | undefined;
  readonly lastSkip: RunEnd | undefined;
}

/** Reads a page of schedules, linearizably. */
export interface ListSchedulesCall {
  readonly type: 'listSchedules';
  /** A byte prefix of the domains; '' matches every schedule. */
  readonly prefix: string;
  /** The last domain of the previous page; '' for the first page. */
  readonly after: string;
  /** Whether only the domain `prefix` itself matches. */
  readonly exact?: true;
}
/** The response to a ListSchedules: schedules in the byte order of their domains. */
export interface ListSchedulesAnswer {
  readonly type: 'listSchedules';
  readonly schedules: readonly ScheduleView[];
  /** The `after` value for the next page; '' on the last page. */
  readonly next: string;
}

/** What an operator does to a schedule. */
export type ScheduleAction = 'trigger' | 'skip' | 'skip_all' | 'delete';
/** The outcome of a change. Only `done` has changed the schedule. */
export type ScheduleOutcome = 'done' | 'not_found' | 'in_use' | 'other_run';

/** Opens or skips a run, or deletes a schedule. */
export interface ChangeScheduleCall {
  readonly type: 'changeSchedule';
  readonly domain: Domain;
  readonly action: ScheduleAction;
  readonly note: string;
  /** The run that the caller means, or 0 for the oldest unfinished one. */
  readonly dueAtUnixMs: number;
}
/** The response to a ChangeSchedule. */
export interface ChangeScheduleAnswer {
  readonly type: 'changeSchedule';
  readonly outcome: ScheduleOutcome;
  /** The oldest unfinished run before the change, or 0 if it is unknown. */
  readonly dueAtUnixMs: number;
}
