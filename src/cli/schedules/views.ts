/** Formats schedules as text and as JSON. */
import { scheduleTrouble } from '../../base/missed-work.js';
import { type RunEnd, type ScheduleView, specText } from '../../base/schedules.js';
import { formatTime } from '../arguments/format-time.js';
import { type Cell, type Column, tableLines, toned } from '../output/table.js';

/** The reason and the next step, for a domain that has no schedule. */
export const NO_SCHEDULE =
  'this domain has no schedule; fencepost schedule list shows all, and the first replica that starts creates one';

const COLUMNS: readonly Column[] = [
  { title: 'domain' },
  { title: 'schedule' },
  { title: 'state' },
  { title: 'last success' },
  { title: 'attempt', numeric: true },
  { title: 'last error' },
  { title: 'next due' },
];

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/** Yields a table with the problems first, and then a line that counts them. */
export function* listLines(schedules: readonly ScheduleView[], colour: boolean): Generator<string> {
  const troubled = schedules.filter((schedule) => problemOf(schedule) !== undefined);
  const healthy = schedules.filter((schedule) => problemOf(schedule) === undefined);
  yield* tableLines(COLUMNS, [...troubled, ...healthy].map(listRow), colour);
  const [first] = troubled;
  if (first === undefined) return;
  const subject = troubled.length === 1 ? '1 schedule needs' : `${troubled.length} schedules need`;
  yield toned(`${subject} attention. See fencepost schedule show ${first.domain}`, 'bad', colour);
}

function listRow(schedule: ScheduleView): readonly Cell[] {
  const { domain, spec, run, lastSuccess, lastError, nextDueAtUnixMs } = schedule;
  return [
    domain,
    specText(spec, intervalText),
    stateCell(schedule),
    lastSuccess === undefined ? 'never' : timeText(lastSuccess.atUnixMs, 'seconds'),
    run === undefined ? '' : String(run.attempt),
    lastError === undefined ? '' : errorCell(schedule, `${lastError.note}, ${timeText(lastError.atUnixMs, 'seconds')}`),
    nextDueAtUnixMs === 0 ? 'unknown' : timeText(nextDueAtUnixMs, 'seconds'),
  ];
}

/** Describes one schedule as rows for `pairs`. */
export function scheduleRows(schedule: ScheduleView): (readonly [string, Cell])[] {
  const { domain, spec, explanation, run, nextDueAtUnixMs, replicas, lastSuccess, lastError, lastSkip } = schedule;
  const rows: (readonly [string, Cell | undefined])[] = [
    ['domain', { text: domain, tone: 'strong' }],
    ['schedule', specText(spec, intervalText)],
    ['state', stateCell(schedule)],
    ['why', explanation],
    ['current run', run && `due ${timeText(run.dueAtUnixMs)}, attempt ${run.attempt}`],
    ['last success', lastSuccess === undefined ? 'never' : endText(lastSuccess)],
    ['last error', lastError && errorCell(schedule, endText(lastError))],
    ['last skip', lastSkip && endText(lastSkip)],
    ['next due', nextDueAtUnixMs === 0 ? 'unknown' : timeText(nextDueAtUnixMs)],
    ['replicas', String(replicas)],
  ];
  return rows.flatMap(([name, cell]) => (cell === undefined ? [] : [[name, cell] as const]));
}

/** Formats a schedule for `--json`. A part that does not exist is null. */
export function scheduleJson(schedule: ScheduleView): Readonly<Record<string, unknown>> {
  const { run = null, lastSuccess = null, lastError = null, lastSkip = null, nextDueAtUnixMs } = schedule;
  const problem = problemOf(schedule) ?? null;
  return { ...schedule, problem, run, nextDueAtUnixMs: nextDueAtUnixMs || null, lastSuccess, lastError, lastSkip };
}

/** Formats a time in the local zone. Most due times are whole seconds, so a fraction of 0 is left out. */
export function timeText(unixMs: number, precision: 'exact' | 'seconds' = 'exact'): string {
  return formatTime(unixMs).replace(precision === 'exact' ? '.000' : /\.\d{3}/, '');
}

function problemOf({ state, run, late, replicas }: ScheduleView): string | undefined {
  return scheduleTrouble({ isSuspended: state === 'suspended', attempt: run?.attempt ?? 1, late, replicas });
}

function stateCell(schedule: ScheduleView): Cell {
  const { state } = schedule;
  const problem = problemOf(schedule);
  if (problem === undefined) return { text: state, tone: state === 'running' ? 'good' : 'plain' };
  // Capitals stand out without colours too.
  const loud = problem.toUpperCase();
  return { text: problem === state ? loud : `${loud} (${state})`, tone: 'bad' };
}

/** An error stays after a later success, and is then only history. */
function errorCell({ run }: ScheduleView, text: string): Cell {
  return { text, tone: (run?.attempt ?? 1) > 1 ? 'bad' : 'dim' };
}

function endText({ dueAtUnixMs, atUnixMs, by, note }: RunEnd): string {
  const end = `${timeText(atUnixMs, 'seconds')} by ${by}, for the run of ${timeText(dueAtUnixMs)}`;
  return note === '' ? end : `${end}: ${note}`;
}

/** Formats an interval in milliseconds without rounding, in the largest unit that divides it, such as `90m`. */
function intervalText(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms % size === 0) ?? ['ms', 1];
  return `${ms / unitMs}${unit}`;
}
