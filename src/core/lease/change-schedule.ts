/** Applies the commands by which the leader and operators change schedules. All due times come from the commands. */
import type { Domain } from '../../base/ids.js';
import type { ScheduleOutcome, ScheduleSpec } from '../../base/schedules.js';
import type { CommandOf } from './commands.js';
import { grantNext, grantNextAll } from './grant-next.js';
import { deleteSchedule, putSchedule } from './mutate.js';
import { attemptOf, finishedUntil, isAhead } from './runs.js';
import type { State } from './state.js';
import type { ApplyEffects, Result, Schedule } from './types.js';

type ChangeCommand = CommandOf<'changeSchedule'>;

/** Takes each step whose schedule has not changed since the leader decided it. An opened run is handed to a waiter. */
export function stepSchedules(state: State, command: CommandOf<'stepSchedules'>, effects: ApplyEffects): void {
  const { steps, atUnixMs } = command;
  const opened: Domain[] = [];
  for (const { domain, version, dueAtUnixMs, terms } of steps) {
    const schedule = state.schedules.get(domain);
    if (schedule?.version !== version) continue;
    if (terms !== undefined) putSchedule(state, withTerms(schedule, terms, atUnixMs));
    // A grant leaves the version as it is, and a later run must not replace the one that is held.
    else if (dueAtUnixMs !== undefined && attemptOf(state, domain) === undefined) {
      putSchedule(state, { ...schedule, dueAtUnixMs, isOpen: true, steppedAtUnixMs: atUnixMs });
      opened.push(domain);
    }
  }
  grantNextAll(state, opened, steps, atUnixMs, effects);
}

/** The leader changes the terms only when the earlier ones have no run left, so those can be forgotten. */
function withTerms(schedule: Schedule, terms: ScheduleSpec, atUnixMs: number): Schedule {
  const finishedUnixMs = Math.max(schedule.doneUntilUnixMs, schedule.earlier?.untilUnixMs ?? 0);
  // A run that was triggered or skipped ahead of its time must not swallow the runs of the new terms before it.
  const doneUntilUnixMs = Math.min(finishedUnixMs, Math.max(atUnixMs, schedule.steppedAtUnixMs));
  return { ...schedule, terms, doneUntilUnixMs, earlier: { terms: schedule.terms, untilUnixMs: atUnixMs } };
}

/** Applies an operator's change if it is allowed. */
export function changeSchedule(state: State, command: ChangeCommand, effects: ApplyEffects): Result {
  const schedule = state.schedules.get(command.domain);
  const outcome = schedule === undefined ? 'not_found' : outcomeOf(state, schedule, command);
  if (schedule !== undefined && outcome === 'done') change(state, schedule, command, effects);
  return { type: 'scheduleChanged', outcome, dueAtUnixMs: command.dueAtUnixMs };
}

function outcomeOf(state: State, schedule: Schedule, { action, domain, dueAtUnixMs }: ChangeCommand): ScheduleOutcome {
  if (attemptOf(state, domain) !== undefined) return 'in_use';
  // A waiting replica would create the schedule again.
  if (action === 'delete') return state.queues.get(domain)?.some((waiter) => waiter.schedule) ? 'in_use' : 'done';
  if (action === 'skip_all') return 'done';
  const isOldest =
    schedule.dueAtUnixMs === 0 ? dueAtUnixMs > schedule.doneUntilUnixMs : dueAtUnixMs === schedule.dueAtUnixMs;
  return isOldest ? 'done' : 'other_run';
}

function change(state: State, schedule: Schedule, command: ChangeCommand, effects: ApplyEffects): void {
  const { dueAtUnixMs, atUnixMs, by, note } = command;
  const lastSkip = { dueAtUnixMs, atUnixMs, by, note };
  switch (command.action) {
    case 'trigger':
      putSchedule(state, { ...schedule, dueAtUnixMs, isOpen: true, triggeredAtUnixMs: atUnixMs });
      grantNext(state, schedule.domain, command, effects);
      return;
    case 'skip':
      putSchedule(state, { ...finishedUntil(schedule, dueAtUnixMs), lastSkip });
      return;
    case 'skip_all': {
      // Only a schedule that has followed a wrong clock into the future moves back.
      const untilUnixMs = isAhead(schedule, atUnixMs) ? atUnixMs : Math.max(atUnixMs, schedule.doneUntilUnixMs);
      putSchedule(state, {
        ...finishedUntil(schedule, untilUnixMs),
        steppedAtUnixMs: atUnixMs,
        earlier: undefined,
        lastSkip,
      });
      return;
    }
    case 'delete':
      deleteSchedule(state, schedule);
  }
}
