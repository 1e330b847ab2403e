/** Turns the observations of a drill into its exit code and its last line. */
import { EXIT } from '../io.js';
import { RUN_EXIT } from '../run/job.js';
import type { CommandEnd } from '../supervise/launch.js';
import { type Evidence, MIN_OVERTAKEN, type Schedule } from './faults.js';
import type { History } from './history.js';
import type { JobPause } from './job-pauses.js';
import { describeEnd } from './processes.js';
import type { JobStep } from './workload.js';

/** The time limit of the user's check. */
export const CHECK_MS = 600_000;

const CAUSES =
  'Likely causes: a write without a guard (a check of the lease is none), a read before the fence, a write outside ' +
  'the fenced transaction, an ignored rejection, or old work that continues under a new token.';

const REPEATED_JOB = "A queue may also have delivered a job twice: record each job's id in its fenced transaction.";

const JOB_WORDS: Readonly<Record<JobStep, { readonly pause: string; readonly notSeen: string }>> = {
  wait: { pause: 'a waiter', notSeen: 'no job was seen to wait for a lease' },
  release: { pause: 'a holder at its release', notSeen: 'no job was seen to release a lease' },
};

/** What a completed drill has observed. */
export interface Findings {
  /** Undefined if the check has not ended in time. */
  readonly check: CommandEnd | undefined;
  readonly history: Pick<History, 'violation' | 'longestTtlMs'>;
  readonly evidence: Evidence;
}

export type Verdict = readonly [code: number, reason: string];

/** A failure always counts. A passed check counts only if stale holders had enough chances to break it. */
export function verdictOf({ check, history, evidence }: Findings, schedule: Schedule): Verdict {
  if (history.violation !== undefined)
    return [EXIT.no, `Tokens were out of order: ${history.violation}. Please report this bug in Fencepost.`];
  if (check === undefined)
    return [EXIT.failed, `The check still ran after ${CHECK_MS / 1_000} s, and was killed. Correct --check.`];
  const code = check.type === 'exited' ? check.code : undefined;
  if (check.type === 'notStarted' || code === RUN_EXIT.notFound || code === RUN_EXIT.notExecutable)
    return [EXIT.failed, `The check ${describeEnd(check)}: its program is missing or not executable. Correct --check.`];

  const { overtaken, trusting } = evidence;
  const stated = `A holder was overtaken in the middle of its work ${times(overtaken)}`;
  if (code !== 0) return [EXIT.no, `The check ${describeEnd(check)}. ${stated}. ${causesOf(evidence, schedule)}`];
  const needed = schedule.forceRelease ? MIN_OVERTAKEN : 1;
  if (overtaken < needed) {
    const advice = adviceFor(evidence, schedule, history.longestTtlMs);
    return [
      EXIT.failed,
      `The check passed, but that shows too little. ${stated}, and a pass needs ${needed}. ${advice}`,
    ];
  }
  const passed = `The check passed, and tokens were in order. ${stated}, ${times(trusting)} while it still trusted its lease.`;
  const jobPauses = (['wait', 'release'] as const).map((step) => describeJobPause(step, evidence.jobPauses[step]));
  return [EXIT.ok, [passed, ...jobPauses, ...gapsOf(evidence, schedule)].join(' ')];
}

function describeJobPause(step: JobStep, result: JobPause): string {
  const { pause, notSeen } = JOB_WORDS[step];
  switch (result.type) {
    case 'paused':
      return `The drill paused ${pause} for ${Math.floor(result.ms / 1_000)} s.`;
    case 'notSeen':
      return `Not tested: a pause of ${pause}, because ${notSeen}.`;
    case 'tooShort':
      return `Not tested: a pause of ${pause}, which needs --duration ${Math.ceil(result.neededDurationMs / 1_000)}s.`;
  }
}

function hasJobPause({ jobPauses }: Evidence): boolean {
  return Object.values(jobPauses).some(({ type }) => type === 'paused');
}

function causesOf(evidence: Evidence, { seed, forceRelease }: Schedule): string {
  const repeat = `Repeat the drill on fresh data with --seed ${seed}.`;
  const queue = hasJobPause(evidence) ? ` ${REPEATED_JOB}` : '';
  if (evidence.overtaken === 0)
    return `Likely causes: a wrong check, old data, or work that a kill left half done.${queue} ${repeat}`;
  const timing = forceRelease ? ' A worker that relies on timing alone needs --expiry-only.' : '';
  return `${CAUSES}${queue} ${repeat}${timing}`;
}

function adviceFor({ pauses, overtaken, elapsedMs }: Evidence, schedule: Schedule, ttlMs: number): string {
  if (overtaken > 0) {
    const neededMs = (2 * elapsedMs * MIN_OVERTAKEN) / overtaken;
    return `Use --duration ${Math.ceil(neededMs / 1_000)}s, or let the workers take their leases more often.`;
  }
  if (!schedule.forceRelease && ttlMs >= schedule.durationMs) return tooShort(ttlMs);
  const change =
    pauses > 0
      ? 'Let the workers compete for a domain without a long cool-down'
      : 'Take the leases more often, without a long minimum hold';
  return `${change}, or use --duration ${Math.ceil((3 * elapsedMs) / 1_000)}s.`;
}

/** Says what a passed drill has not tested. */
function gapsOf(evidence: Evidence, { forceRelease }: Schedule): string[] {
  const { trusting, omitted, unreleasedMs } = evidence;
  const gaps = [];
  if (hasJobPause(evidence))
    gaps.push('If the worker uses a job queue, its redelivery timeout must be shorter than that pause.');
  if (trusting === 0)
    gaps.push(
      'Not tested: a stale holder that still trusts its lease, so a check of the lease can hide a missing guard.',
      forceRelease ? 'Raise the TTL to test that.' : 'Drop --expiry-only to test that.',
    );
  if (omitted.length > 0) gaps.push(`--duration left no time for ${omitted.join(' or ')}.`);
  if (unreleasedMs !== undefined)
    gaps.push(
      `A lease was not released within ${Math.round(unreleasedMs / 1_000)} s; if one job takes longer, raise --duration.`,
    );
  return gaps;
}

/** Says why no pause can outlast a TTL of `ttlMs`. */
export function tooShort(ttlMs: number): string {
  return `--duration is too short for a TTL of ${ttlMs} ms to pass: lower the TTL, or use --duration ${Math.ceil((6 * ttlMs) / 1_000)}s.`;
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}
