/** The reference model's rules for schedules. */
import type { ScheduleStep } from '../../../src/base/generated/internal.js';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { ScheduleOutcome, ScheduleSpec } from '../../../src/base/schedules.js';
import type { CommandOf } from '../../../src/core/lease/commands.js';
import type { Lease, Result, Schedule, Waiter } from '../../../src/core/lease/types.js';

type Change = CommandOf<'changeSchedule'>;

const NO_RUN = { dueAtUnixMs: 0, isOpen: false, failures: 0 };
const THIRTY_DAYS_MS = 30 * 86_400_000;

/** The part of the reference model that schedules use. */
interface Model {
  schedules: Schedule[];
  readonly revision: Revision;
  readonly leases: readonly Lease[];
  scheduleOf(name: Domain): Schedule | undefined;
  queue(name: Domain): Waiter[];
  handOff(freed: readonly Domain[], lists: readonly (Change | ScheduleStep)[], atUnixMs: number): void;
}

export function createSchedule(model: Model, command: CommandOf<'acquire'>, terms: ScheduleSpec): void {
  store(model, newSchedule(command, terms));
}

/** `failure` is undefined after a success. */
export function endAttempt(model: Model, lease: Lease, failure: string | undefined, atUnixMs: number): void {
  const schedule = lease.schedule && model.scheduleOf(lease.domain);
  if (schedule !== undefined) store(model, afterAttempt(schedule, lease.holder, failure, atUnixMs));
}

export function stepSchedules(model: Model, { steps, atUnixMs }: CommandOf<'stepSchedules'>): void {
  const opened: Domain[] = [];
  for (const step of steps) {
    const schedule = model.scheduleOf(step.domain);
    if (schedule?.version !== step.version || (step.terms === undefined && isRunning(model, step.domain))) continue;
    store(model, afterStep(schedule, step, atUnixMs));
    if (step.terms === undefined) opened.push(step.domain);
  }
  model.handOff(opened, steps, atUnixMs);
}

export function changeSchedule(model: Model, command: Change): Result {
  const { domain, action, dueAtUnixMs } = command;
  const schedule = model.scheduleOf(domain);
  const isInUse = isRunning(model, domain) || (action === 'delete' && model.queue(domain).some((one) => one.schedule));
  const outcome = outcomeOf(schedule, command, isInUse);
  if (schedule !== undefined && outcome === 'done') {
    if (action === 'delete') model.schedules = model.schedules.filter((one) => one !== schedule);
    else store(model, afterChange(schedule, command));
    if (action === 'trigger') model.handOff([domain], [command], command.atUnixMs);
  }
  return { type: 'scheduleChanged', outcome, dueAtUnixMs };
}

function store(model: Model, schedule: Omit<Schedule, 'version'>): void {
  const others = model.schedules.filter(({ domain }) => domain !== schedule.domain);
  model.schedules = [...others, { ...schedule, version: model.revision }];
}

function isRunning({ leases }: Model, name: Domain): boolean {
  return leases.some(({ domain, schedule }) => domain === name && schedule !== undefined);
}

function newSchedule(
  { domain, principal, atUnixMs }: CommandOf<'acquire'>,
  terms: ScheduleSpec,
): Omit<Schedule, 'version'> {
  return {
    ...{ domain, principal, terms, ...NO_RUN },
    ...{ doneUntilUnixMs: atUnixMs, steppedAtUnixMs: atUnixMs, triggeredAtUnixMs: 0 },
    ...{ earlier: undefined, lastSuccess: undefined, lastError: undefined, lastSkip: undefined },
  };
}

function afterAttempt(schedule: Schedule, by: string, failure: string | undefined, atUnixMs: number): Schedule {
  const end = { dueAtUnixMs: schedule.dueAtUnixMs, atUnixMs, by, note: failure ?? '' };
  if (failure === undefined) return { ...schedule, ...NO_RUN, doneUntilUnixMs: end.dueAtUnixMs, lastSuccess: end };
  return { ...schedule, isOpen: false, failures: schedule.failures + 1, lastError: end };
}

function afterStep(schedule: Schedule, { terms, dueAtUnixMs = 0 }: ScheduleStep, atUnixMs: number): Schedule {
  if (terms === undefined) return { ...schedule, dueAtUnixMs, isOpen: true, steppedAtUnixMs: atUnixMs };
  const reached = Math.max(atUnixMs, schedule.steppedAtUnixMs);
  const doneUntilUnixMs = Math.min(reached, Math.max(schedule.doneUntilUnixMs, schedule.earlier?.untilUnixMs ?? 0));
  return { ...schedule, terms, doneUntilUnixMs, earlier: { terms: schedule.terms, untilUnixMs: atUnixMs } };
}

function outcomeOf(schedule: Schedule | undefined, { action, dueAtUnixMs }: Change, isInUse: boolean): ScheduleOutcome {
  if (schedule === undefined) return 'not_found';
  if (isInUse) return 'in_use';
  if (action === 'delete' || action === 'skip_all') return 'done';
  return dueAtUnixMs > schedule.doneUntilUnixMs && [0, dueAtUnixMs].includes(schedule.dueAtUnixMs)
    ? 'done'
    : 'other_run';
}

function afterChange(schedule: Schedule, { action, dueAtUnixMs, atUnixMs, by, note }: Change): Schedule {
  if (action === 'trigger') return { ...schedule, dueAtUnixMs, isOpen: true, triggeredAtUnixMs: atUnixMs };
  const skipped = { ...schedule, ...NO_RUN, lastSkip: { dueAtUnixMs, atUnixMs, by, note } };
  if (action === 'skip') return { ...skipped, doneUntilUnixMs: dueAtUnixMs };
  const kept = schedule.steppedAtUnixMs > atUnixMs + THIRTY_DAYS_MS ? 0 : schedule.doneUntilUnixMs;
  return { ...skipped, doneUntilUnixMs: Math.max(kept, atUnixMs), steppedAtUnixMs: atUnixMs, earlier: undefined };
}
