/** An operator's changes to a schedule: `trigger`, `skip` and `delete`. */
import type { Domain } from '../../base/ids.js';
import type { ScheduleAction, ScheduleOutcome, ScheduleView } from '../../base/schedules.js';
import { FencepostError } from '../../client/errors.js';
import type { Cluster } from '../connection/cluster.js';
import { EXIT, type Io } from '../io.js';
import { printFailure } from '../output/failure.js';
import { print } from '../output/print.js';
import { readSchedule } from './read.js';
import { NO_SCHEDULE, timeText } from './views.js';

/** A change as the command line gives it. */
export interface Change {
  readonly domain: Domain;
  readonly action: ScheduleAction;
  readonly note: string;
  /** Whether the operator has confirmed a trigger or a skip of a run that is not due yet. */
  readonly isConfirmed: boolean;
}

/** The cluster's outcomes, and that of a change which this command has not sent. */
type Outcome = ScheduleOutcome | 'not_due';

/** Makes the change, prints the result, and returns the exit code. */
export async function applyChange(cluster: Cluster, change: Change, io: Io, json: boolean): Promise<number> {
  const { domain, action } = change;
  const before = await readSchedule(cluster, domain);
  try {
    const outcome = before === undefined ? 'not_found' : await send(cluster, change, before);
    const isDone = outcome === 'done';
    const target = before === undefined ? 0 : targetOf(action, before);
    print(io, json, { outcome, domain, action, dueAtUnixMs: target === 0 ? null : target }, [
      ['domain', domain],
      ['result', { text: before ? describe(change, before, outcome) : NO_SCHEDULE, tone: isDone ? 'good' : 'bad' }],
    ]);
    return isDone ? EXIT.ok : EXIT.no;
  } catch (error) {
    if (!(error instanceof FencepostError)) throw error;
    const ifUnknown = `The change may have been made. See fencepost schedule show ${domain} before you repeat it.`;
    return printFailure(io, json, 'schedule', error, { json: { domain, action }, ifUnknown });
  }
}

async function send(cluster: Cluster, change: Change, before: ScheduleView): Promise<Outcome> {
  const { domain, action, note, isConfirmed } = change;
  // The run that the operator means may have succeeded just now, and the change would then hit the next one.
  const isAhead = (action === 'skip' || action === 'trigger') && before.run === undefined && !isConfirmed;
  const skipsNothing = action === 'skip_all' && before.state === 'idle';
  if (isAhead || skipsNothing) return 'not_due';
  const dueAtUnixMs = targetOf(action, before);
  const { answer } = await cluster.call({ type: 'changeSchedule', domain, action, note, dueAtUnixMs });
  return answer.outcome;
}

/** Returns the due time of the one run that the action concerns, or 0. The cluster rejects a change to any other run. */
function targetOf(action: ScheduleAction, { run, nextDueAtUnixMs }: ScheduleView): number {
  return action === 'trigger' || action === 'skip' ? (run?.dueAtUnixMs ?? nextDueAtUnixMs) : 0;
}

function describe({ domain, action }: Change, before: ScheduleView, outcome: Outcome): string {
  const dueAtUnixMs = targetOf(action, before);
  const run = dueAtUnixMs === 0 ? 'the next run' : `the run of ${timeText(dueAtUnixMs)}`;
  switch (outcome) {
    case 'done':
      return doneText(action, run, before);
    case 'not_found':
      return NO_SCHEDULE;
    case 'not_due':
      if (action === 'trigger')
        return `unchanged: no run is due; to do ${run} now, and not at its due time, repeat this with --yes`;
      return action === 'skip'
        ? `unchanged: no run is due; to give up ${run} in advance, repeat this with --yes`
        : 'unchanged: no run is due; to give up the next run in advance, use --yes in place of --all';
    case 'in_use':
      return action === 'delete'
        ? `unchanged: a replica runs or waits, and would create the schedule again; stop all that fencepost get ${domain} shows, and repeat this`
        : `unchanged: a replica holds the run; repeat this when its attempt has ended, or end it with fencepost force-release and the token from fencepost get ${domain}`;
    case 'other_run':
      return `unchanged: ${run} is not the oldest unfinished one now; see fencepost schedule show ${domain}, and repeat this if it is still needed`;
  }
}

function doneText(action: ScheduleAction, run: string, { domain, replicas }: ScheduleView): string {
  switch (action) {
    case 'trigger':
      return replicas === 0
        ? `${run} is open, but no replica waits for it; start the program`
        : `${run} is open; fencepost schedule show ${domain} shows its result`;
    case 'skip':
      return `${run} is skipped`;
    case 'skip_all':
      return 'all runs that were due are skipped';
    case 'delete':
      return 'deleted, with its unfinished runs';
  }
}
