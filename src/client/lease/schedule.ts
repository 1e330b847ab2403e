/** Scheduled jobs. The cluster decides when a run is due, so a replica only waits for a run, does it, and reports the result. */
import { errorMessage } from '../../base/error-message.js';
import { isError } from '../../base/is-error.js';
import { MAX_INTERVAL_MS, scheduleProblems, type ScheduleSpec } from '../../base/schedules.js';
import { follow } from '../abort.js';
import { acquireSettings, checkResult, isInteger, requireObject, show, throwIfInvalid } from '../options.js';
import { campaign, type ElectOptions, type ElectPorts, isCausedByAbort } from './elect.js';
import { beginWork, hasFailed, type Lease, runOf, runUnder, setWorkEnd, setWorkFailure } from './lease.js';

/** The options of {@link Client.schedule}. Give either `cron` and `timeZone`, or `everyMs`. */
export interface ScheduleOptions extends Omit<ElectOptions, 'slots' | 'minHoldMs' | 'signal'> {
  /** A cron expression with five fields, or with six if the first is the seconds. `@daily` and the like work too. */
  readonly cron?: string;
  /** The IANA time zone of `cron`, such as `Europe/Berlin` or `UTC`. */
  readonly timeZone?: string;
  /** An interval in milliseconds, from 100 to 4 294 967 295. Runs are due at its multiples, counted from the Unix epoch. */
  readonly everyMs?: number;
  /** Of several missed runs, does only the latest. Default: false, which does all of them in order. */
  readonly latestOnly?: boolean;
  /** Ends this replica's part when it aborts. A running job is not interrupted. Default: none. */
  readonly signal?: AbortSignal;
  /**
   * Called with each error of the job. The cluster grants the run again. If it throws, `schedule` rejects with that error.
   * Default: a warning.
   */
  readonly onError?: (error: unknown, run: Run) => void;
}

/** One attempt at a run of a schedule. */
export interface Run {
  /** When the run was due. It is the same in every attempt, so use it as a unique key, and in place of the clock. */
  readonly dueAt: Date;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
}

/** The work of a schedule. It succeeds by returning, and fails by throwing. */
export type Job = (lease: Lease, run: Run) => unknown;

/** Validated {@link ScheduleOptions}. */
export interface ScheduleSettings {
  readonly domain: string;
  readonly spec: ScheduleSpec;
  readonly leaseOptions: Omit<ElectOptions, 'signal' | 'onRetry'>;
  readonly signal: AbortSignal | undefined;
  readonly onRetry: ElectOptions['onRetry'];
  readonly onError: ScheduleOptions['onError'];
}

/** Validates the arguments of `schedule`. The leader checks the expression and the time zone. */
export function scheduleSettings(domain: string, options: ScheduleOptions): ScheduleSettings {
  requireObject('schedule', options);
  const {
    cron = '',
    timeZone = '',
    everyMs = 0,
    latestOnly = false,
    signal,
    onRetry,
    onError,
    ...leaseOptions
  } = options;
  const lease = acquireSettings(domain, { ...leaseOptions, ...(signal && { signal }) });
  const problems: string[] = [];
  if (typeof cron !== 'string' || typeof timeZone !== 'string') problems.push('cron and timeZone must be strings');
  if (!isInteger(everyMs, 0, MAX_INTERVAL_MS))
    problems.push(`everyMs must be an integer of at most ${MAX_INTERVAL_MS}, not ${show(everyMs)}`);
  if (typeof latestOnly !== 'boolean') problems.push(`latestOnly must be true or false, not ${show(latestOnly)}`);
  if (lease.waitMs !== 0) problems.push('a replica waits without a time limit; leave waitMs out');
  for (const [name, callback] of Object.entries({ onRetry, onError }))
    if (callback !== undefined && typeof callback !== 'function') problems.push(`${name} must be a function`);
  throwIfInvalid('schedule', problems);
  const spec = { cron, timeZone, everyMs, latestOnly };
  throwIfInvalid('schedule', scheduleProblems(spec, { ...lease, waitMs: Infinity }));
  return { domain, spec, leaseOptions, signal, onRetry, onError };
}

/** Implements `Client.schedule`, which documents the behaviour. */
export async function schedule(ports: ElectPorts, settings: ScheduleSettings, job: Job): Promise<void> {
  const { leaseOptions, signal, onRetry } = settings;
  const quit = new AbortController();
  const unlink = [follow(ports.close, quit), follow(signal, quit)];
  try {
    while (!quit.signal.aborted) {
      const lease = await campaign(ports, { ...leaseOptions, waitMs: Infinity }, quit, onRetry);
      if (lease !== undefined) await attempt(ports, settings, lease, job);
    }
  } finally {
    for (const end of unlink) end();
  }
}

async function attempt(
  { warn }: ElectPorts,
  { domain, onError }: ScheduleSettings,
  lease: Lease,
  job: Job,
): Promise<void> {
  const { dueAtUnixMs, attempt: number } = runOf(lease);
  const run = { dueAt: new Date(dueAtUnixMs), attempt: number };
  const name = `Attempt ${number} of ${domain} at the run of ${run.dueAt.toISOString()}`;
  beginWork(lease, 'lease');
  try {
    checkResult('schedule', await runUnder(lease, () => job(lease, run)));
    // A job that was told to stop may have returned early.
    if (lease.signal.aborted || hasFailed(lease)) return;
    if (lease.state === 'released')
      throw new Error('The job has released its own lease. Leave the release to schedule().');
    setWorkEnd(lease, { outcome: 'succeeded' });
  } catch (error) {
    if (lease.signal.aborted && isCausedByAbort(error, lease.signal.reason)) return;
    setWorkFailure(lease, { error });
    if (onError !== undefined) onError(error, run);
    else
      warn(
        `${name} has failed, and the run will be repeated: ${(isError(error) ? error.stack : undefined) ?? errorMessage(error)}`,
      );
  } finally {
    await lease.release();
  }
}
