/**
 * Keeps a crash loop from filling a group with dead workers. Newcomers share a lease, and release it whenever a worker
 * asks for it. A dead newcomer cannot, so its next start waits. No rule depends on holder names.
 */
import { membersPrefix, newcomersName } from '../../base/group.js';
import { follow } from '../abort.js';
import { NotGrantedError } from '../errors.js';
import { pause } from '../pause.js';
import { listLeases } from './listing.js';
import type { Worker } from './worker.js';

const CALL_MS = 1_000;
/** The shortest time between two responses. A dead waiter stays in the queue for a while, and would cause a spin. */
const RESPONSE_GAP_MS = 100;

/** Waits until all newcomers have proved to be alive, for at most one period. `workers` counts the group's workers. */
export async function callRoll(worker: Worker, workers: number, signal: AbortSignal): Promise<void> {
  const { client, name, terms, periodMs } = worker;
  // A deploy must not drain the group while its replacements wait.
  const tooFew = Math.max(1, workers - 2);
  try {
    for (let waitedMs = 0, left = workers; left > tooFew && waitedMs < periodMs; waitedMs += CALL_MS) {
      try {
        await (await client.acquire(newcomersName(name), { ...terms, waitMs: CALL_MS, signal })).release();
        return;
      } catch (error) {
        if (!(error instanceof NotGrantedError)) throw error;
      }
      left = (await listLeases(worker, membersPrefix(name), signal)).leases.length;
    }
  } catch {
    // The roll call must never keep a worker out. The join reports an error that lasts.
  }
}

/** Responds to roll calls for one period, or until `quit` aborts. Never rejects. */
export async function attend(worker: Worker, quit: AbortSignal): Promise<void> {
  const { client, name, terms, periodMs, runtime } = worker;
  const done = new AbortController();
  const { signal } = done;
  const end = (): void => {
    done.abort();
  };
  const cleanups = [follow(quit, done), runtime.timers.set(periodMs, end)];
  try {
    while (!signal.aborted) {
      const lease = await client.acquire(newcomersName(name), { ...terms, shared: true, waitMs: periodMs, signal });
      await untilCalled(worker, signal).finally(() => lease.release());
    }
  } catch {
    // The group also works without this lease, which an old cluster or a quota may deny.
  }
  for (const cleanUp of cleanups) cleanUp();
}

async function untilCalled({ client, name, runtime }: Worker, signal: AbortSignal): Promise<void> {
  await pause(runtime.timers, RESPONSE_GAP_MS, signal);
  let isFirst = true;
  for await (const { changes } of client.observe(newcomersName(name), { signal })) {
    if (changes.some((change) => change.type === 'queueChanged' && change.domain === newcomersName(name))) return;
    if (isFirst && (await client.get(newcomersName(name))).queueLength > 0) return;
    isFirst = false;
  }
}
