/** The arguments of `Client.group` and their validation. */
import { MAX_SLOTS } from '../../base/domain.js';
import { groupNameProblem } from '../../base/group.js';
import { DEFAULT_TTL_MS, MAX_TTL_MS } from '../../base/limits.js';
import { SHARD_STOP_MS } from '../../base/protocol-times.js';
import type { Lease } from '../lease/lease.js';
import {
  isInteger,
  isSignal,
  rejectGenerator,
  requireObject,
  show,
  takeoverProblems,
  throwIfInvalid,
  unknownOptionProblems,
} from '../options.js';

/** The options of {@link Client.group}. */
export interface GroupOptions {
  /** The number of shards, from 1 to 1 000. All workers of a group must give the same number. */
  readonly shards: number;
  /**
   * The TTL of the worker's leases, in milliseconds, from the cluster's minimum (3 000 by default) to 86 400 000.
   * Default: 15 000. A dead worker's shards run again after about this time, plus `rebalanceDelayMs`.
   */
  readonly ttlMs?: number;
  /**
   * Ends all leases of this worker this long after its death, in milliseconds, from 1 000 to 600 000. Default: 0 (off).
   * It needs a guard, and must exceed the restart time of a sidecar. Give all workers the option and the same
   * endpoints. See docs/guides/takeover.md.
   */
  readonly crashGraceMs?: number;
  /**
   * Gives a shard up if its work does not call {@link Lease.progress} for this many milliseconds, up to 30 days. That
   * counts as a failure of the shard. Default: 0 (off).
   */
  readonly progressTimeoutMs?: number;
  /**
   * How long the number of workers may differ from before until the shards are divided again, in milliseconds, from 0 to
   * 3 600 000. Default: 0. The shards of a worker that has left wait this long for a replacement, which takes them at
   * once. Give all workers the same value.
   */
  readonly rebalanceDelayMs?: number;
  /**
   * How long the work may take to return after `stop` aborts, in milliseconds, from 1 to 3 600 000. Default: 4 000.
   * The shard is then released although its work still runs, and `onError` is called.
   */
  readonly stopTimeoutMs?: number;
  /** Makes this worker leave the group when it aborts. Default: none. */
  readonly signal?: AbortSignal;
  /**
   * Called with each error after which the worker continues. `shard` is set if the work threw or did not stop in time,
   * or if the shard's lease was lost. It is undefined if a call to the cluster failed or the member lease was lost.
   * If it throws, the worker leaves and `group` rejects with that error.
   * Default: a warning to the client's `logger`, or else a process warning.
   */
  readonly onError?: (error: unknown, shard: number | undefined) => void;
}

/** The work on one shard of a group. {@link Client.group} describes its arguments. */
export type ShardWork = (shard: number, lease: Lease, stop: AbortSignal) => unknown;

/** The validated arguments with defaults applied. */
export interface GroupSettings extends Required<Omit<GroupOptions, 'signal' | 'onError'>> {
  readonly name: string;
  readonly work: ShardWork;
  readonly signal: GroupOptions['signal'];
  readonly onError: GroupOptions['onError'];
}

const MAX_DELAY_MS = 3_600_000;

/** Validates the arguments of `group`. One error reports all problems. */
export function groupSettings(name: string, options: GroupOptions, work: ShardWork): GroupSettings {
  requireObject('group', options);
  const {
    shards,
    ttlMs = DEFAULT_TTL_MS,
    crashGraceMs = 0,
    progressTimeoutMs = 0,
    rebalanceDelayMs = 0,
    stopTimeoutMs = SHARD_STOP_MS,
    signal,
    onError,
    ...others
  } = options;
  const problems = [
    ...unknownOptionProblems(others),
    ...rangeProblems('shards', shards, 1, MAX_SLOTS),
    ...rangeProblems('ttlMs', ttlMs, 1, MAX_TTL_MS),
    ...rangeProblems('rebalanceDelayMs', rebalanceDelayMs, 0, MAX_DELAY_MS),
    ...rangeProblems('stopTimeoutMs', stopTimeoutMs, 1, MAX_DELAY_MS),
    ...takeoverProblems(crashGraceMs, progressTimeoutMs),
  ];
  const nameProblem = typeof name === 'string' ? groupNameProblem(name) : 'must be a string';
  if (nameProblem !== undefined) problems.push(`name ${show(name)} ${nameProblem}`);
  if (!isSignal(signal)) problems.push('signal must be an AbortSignal');
  if (onError !== undefined && typeof onError !== 'function') problems.push('onError must be a function');
  if (typeof work !== 'function') problems.push('the last argument must be a function of (shard, lease, stop)');
  throwIfInvalid('group', problems);
  rejectGenerator('group', work);
  return {
    name,
    work,
    shards,
    ttlMs,
    crashGraceMs,
    progressTimeoutMs,
    rebalanceDelayMs,
    stopTimeoutMs,
    signal,
    onError,
  };
}

/** Reports a value that is not an integer from `min` to `max`. */
export function rangeProblems(name: string, value: unknown, min: number, max: number): string[] {
  return isInteger(value, min, max) ? [] : [`${name} must be an integer from ${min} to ${max}, not ${show(value)}`];
}
