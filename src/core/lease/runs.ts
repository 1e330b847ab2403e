/**
 * The runs of a schedule. A schedule closes its domain, except while a run is open. An entry of the leader opens a run,
 * and only the release of a holder that has succeeded completes it. See docs/internals/schedules.md.
 */
import { violation } from '../../base/assert.js';
import type { Domain } from '../../base/ids.js';
import { MAX_OVERDUE_MS, type RunView, type ScheduleSpec } from '../../base/schedules.js';
import type { CommandOf } from './commands.js';
import { putSchedule } from './mutate.js';
import type { State } from './state.js';
import type { Lease, Schedule } from './types.js';

/** Creates the schedule that an Acquire names. Its first run is the first due time after the command's. */
export function createSchedule(state: State, command: CommandOf<'acquire'>, terms: ScheduleSpec): void {
  const { domain, principal, atUnixMs } = command;
  putSchedule(state, {
    domain,
    terms,
    principal,
    doneUntilUnixMs: atUnixMs,
    dueAtUnixMs: 0,
    isOpen: false,
    failures: 0,
    steppedAtUnixMs: atUnixMs,
    triggeredAtUnixMs: 0,
    earlier: undefined,
    lastSuccess: undefined,
    lastError: undefined,
    lastSkip: undefined,
  });
}

/** Returns the lease of the current attempt. A lease from before the schedule was created is none. */
export function attemptOf(state: State, domain: Domain): Lease | undefined {
  const lease = state.leases.get(domain);
  return lease?.schedule === undefined ? undefined : lease;
}

/** Returns the run that a lease with a schedule holds. Nothing changes the run while it is held. */
export function runOf(state: State, lease: Lease): RunView {
  const { dueAtUnixMs, failures } = openScheduleOf(state, lease);
  return { dueAtUnixMs, attempt: failures + 1 };
}

/** Completes the run of a lease that has just ended. A lease without a schedule has none. */
export function completeRun(state: State, lease: Lease, atUnixMs: number): void {
  if (lease.schedule === undefined) return;
  const schedule = openScheduleOf(state, lease);
  const { dueAtUnixMs } = schedule;
  const lastSuccess = { dueAtUnixMs, atUnixMs, by: lease.holder, note: '' };
  putSchedule(state, { ...finishedUntil(schedule, dueAtUnixMs), lastSuccess });
}

/** Closes the run of a lease that has just ended without success. The leader opens it again after a delay. */
export function failRun(state: State, lease: Lease, note: string, atUnixMs: number): void {
  if (lease.schedule === undefined) return;
  const schedule = openScheduleOf(state, lease);
  const lastError = { dueAtUnixMs: schedule.dueAtUnixMs, atUnixMs, by: lease.holder, note };
  putSchedule(state, { ...schedule, isOpen: false, failures: schedule.failures + 1, lastError });
}

/** Returns the schedule with all runs finished that were due up to `doneUntilUnixMs`. */
export function finishedUntil(schedule: Schedule, doneUntilUnixMs: number): Schedule {
  return { ...schedule, doneUntilUnixMs, dueAtUnixMs: 0, isOpen: false, failures: 0 };
}

/** Whether the schedule was last moved by a clock that is far ahead of `unixMs`. One of the two is wrong. */
export function isAhead({ steppedAtUnixMs }: Schedule, unixMs: number): boolean {
  return steppedAtUnixMs - unixMs > MAX_OVERDUE_MS;
}

function openScheduleOf(state: State, { domain, token }: Lease): Schedule {
  const schedule = state.schedules.get(domain);
  if (schedule?.isOpen !== true) throw violation`lease ${token} of ${domain} names a schedule that has no open run`;
  return schedule;
}
