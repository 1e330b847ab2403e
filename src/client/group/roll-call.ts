/**
 * Keeps a crash loop from filling a group with dead workers. A newcomer holds a presence mark, and replaces it whenever a
 * worker calls the roll. A dead newcomer cannot, so its next start waits. No rule depends on holder names.
 */
import { callingPrefix, membersPrefix, presentPrefix } from '../../base/group.js';
import { MAX_ROLL_CALL_POLL_MS, MIN_ROLL_CALL_POLL_MS, ROLL_CALL_GAP_MS } from '../../base/protocol-times.js';
import { follow } from '../abort.js';
import type { Lease } from '../lease/lease.js';
import { pause } from '../pause.js';
import type { Timers } from '../runtime.js';
import { listLeases } from './listing.js';
import type { Worker } from './worker.js';

/** Under a full quota no worker can call, so only a replacement of its own tells a newcomer to make room. */
const MARKS_PER_PERIOD = 3;

/** Waits until all newcomers have proved to be alive, for at most one period. `workers` counts the group's workers. */
export async function callRoll(worker: Worker, workers: number, signal: AbortSignal): Promise<void> {
  const { client, name, id, terms, periodMs, runtime } = worker;
  // A deploy must not drain the group while its replacements wait.
  const tooFew = Math.max(1, workers - 2);
  if (workers <= tooFew) return;
  try {
    const call = await client.acquireOptional(callingPrefix(name) + id, { ...terms, signal });
    await call.release();
    for (let waitedMs = 0; waitedMs < periodMs;) {
      const marks = await listLeases(worker, presentPrefix(name), signal);
      if (!marks.leases.some(({ token, metadata }) => token < call.token && 'member' in metadata)) return;
      if ((await listLeases(worker, membersPrefix(name), signal)).leases.length <= tooFew) return;
      const pollMs = Math.min(waitedMs + MIN_ROLL_CALL_POLL_MS, MAX_ROLL_CALL_POLL_MS, periodMs - waitedMs);
      await pause(runtime.timers, pollMs, signal);
      waitedMs += pollMs;
    }
  } catch {
    // The roll call must never keep a worker out. The join reports an error that lasts.
  }
}

/** Responds to roll calls for one period, or until `quit` aborts. Never rejects. */
export async function attend(worker: Worker, quit: AbortSignal): Promise<void> {
  const { client, name, terms, periodMs, runtime } = worker;
  let mark: Lease | undefined;
  await forAtMost(runtime.timers, periodMs, quit, async (signal) => {
    while (!signal.aborted) {
      // The marks overlap, so a crash at any moment leaves one behind.
      const previous = mark;
      mark = await client.acquireOptional(presentPrefix(name) + runtime.newRequestId(), { ...terms, signal });
      await previous?.release();
      await untilDue(worker, mark, signal);
    }
  }).catch(() => {
    // The group also works without a mark, which a quota may deny.
  });
  await mark?.release();
}

/** Waits for a roll call, or until the mark is old. */
async function untilDue({ client, name, periodMs, runtime }: Worker, mark: Lease, stop: AbortSignal): Promise<void> {
  await pause(runtime.timers, ROLL_CALL_GAP_MS, stop);
  await forAtMost(runtime.timers, periodMs / MARKS_PER_PERIOD, stop, async (signal) => {
    for await (const { changes } of client.observe(callingPrefix(name), { from: mark.token + 1n, signal }))
      if (changes.some(({ type }) => type === 'granted')) return;
  });
}

/** Runs `task` with a signal that aborts with `stop`, or after `ms`. */
async function forAtMost(
  timers: Timers,
  ms: number,
  stop: AbortSignal,
  task: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const done = new AbortController();
  const end = (): void => {
    done.abort();
  };
  const cleanups = [follow(stop, done), timers.set(ms, end)];
  try {
    await task(done.signal);
  } finally {
    for (const cleanUp of cleanups) cleanUp();
  }
}
