/** Reads a group's leases from the cluster, and follows its workers. */
import { membersPrefix, roleIn } from '../../base/group.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { follow } from '../abort.js';
import { AbortedError, FencepostError, InvalidOptionsError, UnexpectedAnswerError } from '../errors.js';
import { pause } from '../pause.js';
import { leaseInfo, type LeaseInfo } from '../views.js';
import type { Worker } from './worker.js';

/** The pause before a retry, in milliseconds. Jitter shortens it by up to half. */
const RETRY_MS = 1_000;

/** The leases under a prefix. They reflect every change up to `revision`, and perhaps later ones. */
interface Listing {
  readonly leases: readonly LeaseInfo[];
  readonly revision: bigint;
}

/** Repeats `read` until it succeeds or `stop` aborts. Throws an error that no retry can fix. */
export async function retry(worker: Worker, stop: AbortSignal, read: () => Promise<void>): Promise<void> {
  const isStopped = (): boolean => stop.aborted;
  while (!isStopped()) {
    try {
      await read();
      return;
    } catch (error) {
      if (isStopped()) return;
      if (!(error instanceof FencepostError && error.retryable)) throw error;
      worker.report(error);
    }
    await pauseBeforeRetry(worker, stop);
  }
}

/** Waits for a random time, so that the workers do not retry in step. */
export function pauseBeforeRetry({ runtime }: Worker, stop: AbortSignal): Promise<void> {
  return pause(runtime.timers, RETRY_MS * (0.5 + runtime.random() / 2), stop);
}

/** Unlike `Client.list`, this returns the revision from which to watch, and `stop` cancels it. */
export async function listLeases(worker: Worker, prefix: string, stop: AbortSignal): Promise<Listing> {
  const leases: LeaseInfo[] = [];
  let revision: bigint | undefined;
  let after = '';
  do {
    const call = { type: 'list', prefix, pageSize: MAX_PAGE_SIZE, after, freshness: 'linearizable' } as const;
    const open = worker.transport.call(call, worker.callTimeoutMs);
    const abort = (): void => {
      open.cancel(new AbortedError('The worker has left its group.'));
    };
    const outcome = await open.result.finally(follow(stop, { abort }));
    if (outcome.type === 'failed') throw outcome.error;
    if (outcome.header === undefined) throw new UnexpectedAnswerError(`The list of ${prefix} has no header.`);
    revision ??= BigInt(outcome.header.revision);
    for (const { lease } of outcome.answer.domains) if (lease !== undefined) leases.push(leaseInfo(lease));
    after = outcome.answer.next;
  } while (after !== '');
  return { leases, revision };
}

/** Throws if one of `leases` has another number of shards. A key would then belong to two shards at once. */
export function checkAgreement({ name, shards }: Worker, leases: readonly LeaseInfo[]): void {
  for (const lease of leases) {
    const theirs = roleIn(name, lease)?.shards ?? shards;
    if (theirs === shards) continue;
    throw new InvalidOptionsError(
      `group ${name}: this worker has shards: ${shards}, but the worker ${JSON.stringify(lease.holder)} has ${theirs}. ` +
        `Use ${theirs}, or stop all workers before you change the number.`,
    );
  }
}

/**
 * Yields the tokens of the workers in ascending order: first those of `listing`, and again after each change. Returns
 * when the watch fails. Even a denial is not final, because the watch may have outlived a rotated bearer token.
 */
export async function* followWorkers(worker: Worker, listing: Listing, signal: AbortSignal): AsyncGenerator<bigint[]> {
  const { name, shards, client } = worker;
  const counts = (lease: LeaseInfo): boolean => roleIn(name, lease)?.shards === shards;
  const workers = new Map(listing.leases.filter(counts).map(({ domain, token }) => [domain, token]));
  const tokens = (): bigint[] => [...workers.values()].sort((a, b) => Number(a - b));
  yield tokens();
  try {
    for await (const { changes } of client.observe(membersPrefix(name), { from: listing.revision + 1n, signal })) {
      for (const change of changes) {
        if (change.type === 'granted' && counts(change.lease)) workers.set(change.lease.domain, change.lease.token);
        else if (change.type === 'ended') workers.delete(change.domain);
      }
      if (changes.length > 0) yield tokens();
    }
  } catch (error) {
    if (!signal.aborted) worker.report(error);
  }
}
