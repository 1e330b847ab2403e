/** Checks the calls that concern schedules, and builds their commands. */
import type { Call } from '../../../base/api.js';
import { SCHEDULE_VERSION } from '../../../base/cluster-version.js';
import type { ChangeScheduleCall, ScheduleSpec } from '../../../base/schedules.js';
import type { CommandOf } from '../../lease/commands.js';
import { uncontradictedUnixMs } from '../revisions/clocks.js';
import type { Context, Leadership } from '../state.js';
import { waitersToSkip } from '../waiters/skip.js';
import { dueAfter, oldestRun } from './due-times.js';

/** Returns why a node that supports only the cluster version `version` must not get `call`, or undefined if it may. */
export function versionProblem(call: Call, version: number): string | undefined {
  if (version >= SCHEDULE_VERSION) return undefined;
  const usesSchedules =
    call.type === 'acquire'
      ? call.schedule !== undefined
      : call.type === 'changeSchedule' || call.type === 'listSchedules';
  return usesSchedules
    ? `schedules need cluster version ${SCHEDULE_VERSION}, which begins when all members run 0.9.0 and are connected; see fencepost status`
    : undefined;
}

/** Returns why a schedule can never be due, or undefined if it is valid. */
export function termsProblem({ calendar, time }: Context, terms: ScheduleSpec): string | undefined {
  const due = dueAfter(calendar, terms, time.unixMs);
  if (typeof due === 'number') return undefined;
  return `the schedule "${terms.cron}" in the time zone ${terms.timeZone} is not valid: ${due.problem}. The fields are minute, hour, day, month and weekday, and a field for the second may precede them`;
}

/** Builds the command for an operator's change. It names the run, so that it cannot hit a later one. */
export function changeCommand(
  context: Context,
  leadership: Leadership,
  call: ChangeScheduleCall,
  by: string,
): CommandOf<'changeSchedule'> {
  const schedule = context.lease.schedules.get(call.domain);
  const oldest = schedule && oldestRun(context.calendar, schedule);
  const isMeant = typeof oldest === 'number' && (call.dueAtUnixMs === 0 || call.dueAtUnixMs === oldest);
  return {
    ...call,
    dueAtUnixMs: isMeant ? oldest : 0,
    by,
    skippedWaiters: waitersToSkip(context, leadership, call.domain),
    atUnixMs: uncontradictedUnixMs(context, leadership),
  };
}
