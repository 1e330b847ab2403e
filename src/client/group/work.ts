/** Runs the caller's work on one shard. */
import { MAX_SHARD_BACKOFF_MS, SHARD_BACKOFF_MS, SHARD_RECOVERY_MS } from '../../base/protocol-times.js';
import { onAbort } from '../abort.js';
import { isCausedByAbort } from '../lease/elect.js';
import { hasHung, type Lease, restartProgress, setWorkFailure, suspendProgress } from '../lease/lease.js';
import { rejectGenerator } from '../options.js';
import { pause } from '../pause.js';
import { pauseBeforeRetry } from './listing.js';
import type { Worker } from './worker.js';

const RETURNED_EARLY =
  'The work returned before its stop signal, so its shard stays with this worker and is idle. Make the work run until the signal aborts.';

/** For each shard, when its last failed run started, and until when it counts as failing. A hang adds its back-off. */
export type Failures = Map<number, { readonly startMs: number; readonly untilMs: number; readonly backoffMs?: number }>;

/** Counts the progress timeout of a lease from `startMs` as a failure. Returns the pause before the next acquire. */
export function recordHang(worker: Worker, shard: number, startMs: number, failures: Failures): number {
  const { runtime, progressTimeoutMs, stopTimeoutMs } = worker;
  const nowMs = runtime.clocks.monotonicMs();
  const workedMs = nowMs - startMs - progressTimeoutMs;
  const hasWorked = workedMs >= MAX_SHARD_BACKOFF_MS;
  const lastBackoffMs = hasWorked ? undefined : failures.get(shard)?.backoffMs;
  const backoffMs = lastBackoffMs === undefined ? SHARD_BACKOFF_MS : Math.min(2 * lastBackoffMs, MAX_SHARD_BACKOFF_MS);
  // The next run cannot prove to be healthy before its own timeout.
  const untilMs = nowMs + stopTimeoutMs + backoffMs + progressTimeoutMs + SHARD_RECOVERY_MS;
  failures.set(shard, { startMs, untilMs, backoffMs });
  return backoffMs * (0.5 + runtime.random() / 2);
}

/** Resolves once the shard must go, and the work has ended or has exceeded the stop timeout. Never rejects. */
export async function runWork(
  worker: Worker,
  shard: number,
  lease: Lease,
  stop: AbortSignal,
  failures: Failures,
): Promise<void> {
  if (stop.aborted) return;
  const { runtime, stopTimeoutMs } = worker;
  const stopped = new Promise<void>((resolve) => onAbort(stop, resolve));
  const ended = new AbortController();
  const running = runUntilReturn(worker, shard, lease, stop, failures).then(() => {
    ended.abort();
  });
  await Promise.race([running, stopped]);
  // Work may release its own lease, as `await using` does. The shard must then be acquired again.
  await (lease.state === 'released' ? pauseBeforeRetry(worker, stop) : stopped);
  await pause(runtime.timers, stopTimeoutMs, ended.signal);
  if (ended.signal.aborted) return;
  const problem = `The work still runs ${stopTimeoutMs} ms after its stop signal, and its shard is released.`;
  worker.report(new Error(`${problem} Make the work return when the signal aborts, or raise stopTimeoutMs.`), shard);
}

async function runUntilReturn(
  worker: Worker,
  shard: number,
  lease: Lease,
  stop: AbortSignal,
  failures: Failures,
): Promise<void> {
  const { runtime, work } = worker;
  let backoffMs = SHARD_BACKOFF_MS;
  do {
    const startMs = runtime.clocks.monotonicMs();
    restartProgress(lease);
    setWorkFailure(lease, undefined);
    try {
      // Nothing reads the result, so a generator would never run.
      rejectGenerator('group', await work(shard, lease, stop));
      if (!hasHung(lease)) failures.delete(shard);
      if (!stop.aborted && lease.isHeld()) worker.warn(RETURNED_EARLY);
      return;
    } catch (error) {
      if (!stop.aborted || !isCausedByAbort(error, stop.reason)) {
        setWorkFailure(lease, { error });
        worker.report(error, shard);
      }
    } finally {
      suspendProgress(lease);
    }
    const endMs = runtime.clocks.monotonicMs();
    if (endMs - startMs >= MAX_SHARD_BACKOFF_MS) backoffMs = SHARD_BACKOFF_MS;
    if (!stop.aborted) failures.set(shard, { startMs, untilMs: endMs + backoffMs + SHARD_RECOVERY_MS });
    await pause(runtime.timers, backoffMs * (0.5 + runtime.random() / 2), stop);
    // oxlint-disable-next-line no-useless-assignment -- The next round of the loop reads it.
    backoffMs = Math.min(2 * backoffMs, MAX_SHARD_BACKOFF_MS);
  } while (lease.state !== 'released' && !stop.aborted);
}
