/** The reference model's rules for the record of one schedule. */
import type { ScheduleStep } from '../../src/base/generated/internal.js';
import type { ScheduleOutcome, ScheduleSpec } from '../../src/base/schedules.js';
import type { CommandOf } from '../../src/lease/commands.js';
import type { Schedule } from '../../src/lease/types.js';

type Change = CommandOf<'changeSchedule'>;

const NO_RUN = { dueAtUnixMs: 0, isOpen: false, failures: 0 };
const THIRTY_DAYS_MS = 30 * 86_400_000;

export function newSchedule(
  { domain, principal, atUnixMs }: CommandOf<'acquire'>,
  terms: ScheduleSpec,
): Omit<Schedule, 'version'> {
  return {
    ...{ domain, principal, terms, ...NO_RUN },
    ...{ doneUntilUnixMs: atUnixMs, steppedAtUnixMs: atUnixMs, triggeredAtUnixMs: 0 },
    ...{ earlier: undefined, lastSuccess: undefined, lastError: undefined, lastSkip: undefined },
  };
}

export function afterAttempt(schedule: Schedule, by: string, failure: string | undefined, atUnixMs: number): Schedule {
  const end = { dueAtUnixMs: schedule.dueAtUnixMs, atUnixMs, by, note: failure ?? '' };
  if (failure === undefined) return { ...schedule, ...NO_RUN, doneUntilUnixMs: end.dueAtUnixMs, lastSuccess: end };
  return { ...schedule, isOpen: false, failures: schedule.failures + 1, lastError: end };
}

export function afterStep(schedule: Schedule, { terms, dueAtUnixMs = 0 }: ScheduleStep, atUnixMs: number): Schedule {
  if (terms === undefined) return { ...schedule, dueAtUnixMs, isOpen: true, steppedAtUnixMs: atUnixMs };
  const reached = Math.max(atUnixMs, schedule.steppedAtUnixMs);
  const doneUntilUnixMs = Math.min(reached, Math.max(schedule.doneUntilUnixMs, schedule.earlier?.untilUnixMs ?? 0));
  return { ...schedule, terms, doneUntilUnixMs, earlier: { terms: schedule.terms, untilUnixMs: atUnixMs } };
}

export function outcomeOf(
  schedule: Schedule | undefined,
  { action, dueAtUnixMs }: Change,
  isInUse: boolean,
): ScheduleOutcome {
  if (schedule === undefined) return 'not_found';
  if (isInUse) return 'in_use';
  if (action === 'delete' || action === 'skip_all') return 'done';
  return dueAtUnixMs > schedule.doneUntilUnixMs && [0, dueAtUnixMs].includes(schedule.dueAtUnixMs)
    ? 'done'
    : 'other_run';
}

export function afterChange(schedule: Schedule, { action, dueAtUnixMs, atUnixMs, by, note }: Change): Schedule {
  if (action === 'trigger') return { ...schedule, dueAtUnixMs, isOpen: true, triggeredAtUnixMs: atUnixMs };
  const skipped = { ...schedule, ...NO_RUN, lastSkip: { dueAtUnixMs, atUnixMs, by, note } };
  if (action === 'skip') return { ...skipped, doneUntilUnixMs: dueAtUnixMs };
  const kept = schedule.steppedAtUnixMs > atUnixMs + THIRTY_DAYS_MS ? 0 : schedule.doneUntilUnixMs;
  return { ...skipped, doneUntilUnixMs: Math.max(kept, atUnixMs), steppedAtUnixMs: atUnixMs, earlier: undefined };
}
