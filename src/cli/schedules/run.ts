/** `fencepost schedule run`: one replica of a schedule, which starts a program for each run that it is granted. */
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import { MAX_INTERVAL_MS, MIN_INTERVAL_MS } from '../../base/schedules.js';
import type { Lease } from '../../client/lease/lease.js';
import type { Run, ScheduleOptions } from '../../client/lease/schedule.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { readEndpoints } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { ACQUIRE_OPTIONS, type AcquireArgs } from '../leases/acquire-options.js';
import { HOLD_OPTIONS, type Job, JOB_OPTIONS, readHoldArgs, readJob } from '../run/job.js';
import { retryReporter } from '../run/retries.js';
import { type Ending, type PreparedJob, Session } from '../run/session.js';

const TIME_LIMIT_ABOUT =
  'stop the program after this long, with --signal and then SIGKILL, and repeat the run (default: no limit)';

/** The flags that only `schedule run` takes. */
export const RUN_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'cron',
    value: 'EXPR',
    about: 'when runs are due: a cron expression with five fields, or with six if the first is the seconds',
  },
  { flag: 'time-zone', value: 'ZONE', about: 'the time zone of --cron, such as UTC or Europe/Berlin' },
  {
    flag: 'every-ms',
    value: 'MS',
    about: 'in place of --cron: runs are due at the multiples of this interval, counted from the Unix epoch',
  },
  { flag: 'latest-only', about: 'of several missed runs, do only the latest (default: do all of them in order)' },
  ...HOLD_OPTIONS,
  ...ACQUIRE_OPTIONS.filter(({ flag }) => ['cool-down-ms', 'holder', 'meta'].includes(flag)),
  ...JOB_OPTIONS.map((option) => (option.flag === 'time-limit-ms' ? { ...option, about: TIME_LIMIT_ABOUT } : option)),
];

type Timing = Pick<ScheduleOptions, 'cron' | 'timeZone' | 'everyMs' | 'latestOnly'>;

/** Reads the rest of the command line, and does runs until a signal. Returns the exit code. */
export async function runReplica(input: Input, io: Io): Promise<number> {
  const command = input.afterDashes();
  const args = readHoldArgs(input);
  const timing = readTiming(input);
  if (command.length === 0) input.addProblem('the program is missing: put it last, after --');
  const job = readJob(input, command, args.ttlMs);
  const connection = readEndpoints(input, io);
  input.finish();
  const options = {
    name: 'schedule run',
    connection,
    holder: args.holder,
    json: false,
    hasJob: true,
    isScheduled: true,
  };
  return await Session.use(options, io, (session) => doRuns(session, args, timing, job));
}

/** The leader checks the expression and the time zone. */
function readTiming(input: Input): Timing {
  const cron = input.text('cron') ?? '';
  const timeZone = input.text('time-zone') ?? '';
  const everyMs = input.integer('every-ms', MIN_INTERVAL_MS, MAX_INTERVAL_MS) ?? 0;
  if (input.has('cron') === input.has('every-ms')) input.addProblem('give either --cron with --time-zone, or --every');
  else if (input.has('cron') && !input.has('time-zone'))
    input.addProblem('--cron needs --time-zone, such as UTC or Europe/Berlin');
  else if (input.has('every-ms') && input.has('time-zone'))
    input.addProblem('--every has no time zone; leave --time-zone out, or use --cron');
  return { cron, timeZone, everyMs, latestOnly: input.has('latest-only') };
}

async function doRuns(session: Session, args: AcquireArgs, timing: Timing, job: Job): Promise<number> {
  for (let isFirst = true; !session.askedToStop; isFirst = false) {
    const prepared = await session.prepare(job, args);
    if (typeof prepared === 'number') return session.interrupted.aborted ? EXIT.ok : prepared;
    if (isFirst) session.say(`Waiting for the runs of ${args.domain}. See fencepost schedule show ${args.domain}.`);
    const ending = await doOneRun(session, args, timing, prepared);
    if (session.hasStoppedCommand && ending !== undefined) return ending.code;
  }
  return EXIT.ok;
}

/** Waits for a run, does it, and reports the result to the cluster. Returns undefined if a signal ended the wait. */
async function doOneRun(
  session: Session,
  { domain, ttlMs = DEFAULT_TTL_MS, coolDownMs, crashGraceMs = 0, metadata }: AcquireArgs,
  timing: Timing,
  prepared: PreparedJob,
): Promise<Ending | undefined> {
  // The client would wait for the next run by itself, but each start of the program needs a new watchdog first.
  const granted = new AbortController();
  const skippedRelease: PromiseWithResolvers<void> = Promise.withResolvers();
  let ending: Ending | undefined;
  const options: ScheduleOptions = {
    ...timing,
    ttlMs,
    coolDownMs,
    crashGraceMs,
    metadata: Object.fromEntries(metadata),
    signal: AbortSignal.any([session.interrupted, granted.signal]),
    onRetry: retryReporter(session.say, 'waiting'),
    // The program's failure is an exit code, so an error here is this command's own.
    onError: (error) => {
      throw error;
    },
  };
  const reported = session.client.schedule(domain, options, async (lease, run) => {
    granted.abort();
    ending = await attempt(session, prepared, lease, run);
    // A further signal lets the user skip the wait for the release.
    session.onSignal(skippedRelease.resolve);
  });
  await Promise.race([reported, skippedRelease.promise]);
  return ending;
}

/** The session marks the lease's work as failed unless the program exits with 0, so only that completes the run. */
async function attempt({ say }: Session, prepared: PreparedJob, lease: Lease, run: Run): Promise<Ending> {
  const dueAt = run.dueAt.toISOString();
  const name = `Attempt ${run.attempt} at the run of ${dueAt}`;
  say(`${name} starts with token ${lease.token}.`);
  const ending = await prepared(lease, { FENCEPOST_DUE_AT: dueAt, FENCEPOST_ATTEMPT: String(run.attempt) });
  if (ending.code === EXIT.ok) say(`${name} has exited with code 0.`);
  else say(`${name} has failed with exit code ${ending.code}. The run will be repeated.`);
  return ending;
}
