/** Acquires several domains, all or none, and runs work under the leases. */
import type { LeaseLostError } from '../errors.js';
import { CRASH_END } from '../../base/lifeline.js';
import { follow } from '../abort.js';
import { type AcquireOptions, acquireSettings, checkResult, requireObject, throwIfInvalid } from '../options.js';
import { isCausedByAbort } from './elect.js';
import {
  beginWork,
  type Lease,
  lossBeforeRelease,
  restartProgress,
  runUnder,
  setWorkEnd,
  setWorkFailure,
  suspendProgress,
  throwIfStopped,
} from './lease.js';

/** The options of {@link Client.withLease}. */
export type WithLeaseOptions = AcquireOptions;

/** The options of {@link Client.acquireAll}. They apply to each lease, but `waitMs` covers all of them together. */
export type AcquireAllOptions = Omit<AcquireOptions, 'slots' | 'minHoldMs'>;

/** The options of {@link Client.withLeases}. */
export type WithLeasesOptions = Omit<WithLeaseOptions, 'slots' | 'minHoldMs'>;

/** The dependencies of {@link acquireAll}. */
export interface SeveralPorts {
  monotonicMs(): number;
  acquire(domain: string, options: AcquireOptions): Promise<Lease>;
}

/** Implements `Client.acquireAll`, which documents the behaviour. */
export async function acquireAll(
  ports: SeveralPorts,
  domains: readonly string[],
  options: AcquireAllOptions,
): Promise<Lease[]> {
  requireObject('acquireAll', options);
  throwIfInvalid('acquireAll', [
    ...(Array.isArray(domains) ? [] : ['the domains must be an array of strings']),
    ...('slots' in options ? ['unknown option slots'] : []),
    // After a failure, the hold would keep the earlier domains closed although no work ran.
    ...('minHoldMs' in options ? ['minHoldMs needs a single domain; use withLease around this call'] : []),
  ]);
  const asked = [...domains];
  for (const domain of asked) acquireSettings(domain, options);
  const { waitMs = 0, signal } = options;
  const endsAtMs = ports.monotonicMs() + waitMs;
  const held = new Map<string, Lease>();
  const stop = new AbortController();
  const unlink = [follow(signal, stop)];
  try {
    // Every client takes the domains in byte order, so no two can wait for each other.
    for (const domain of [...new Set(asked)].sort()) {
      const leftMs = Math.min(waitMs, Math.max(1, Math.ceil(endsAtMs - ports.monotonicMs())));
      const lease = await ports.acquire(domain, { ...options, waitMs: leftMs, signal: stop.signal });
      held.set(domain, lease);
      // The caller cannot report progress before it has the leases.
      suspendProgress(lease);
      unlink.push(follow(lease.signal, stop));
    }
    throwIfAnyLost([...held.values()]);
    for (const lease of held.values()) restartProgress(lease);
    return asked.flatMap((domain) => held.get(domain) ?? []);
  } catch (error) {
    await releaseAll([...held.values()]);
    // A loss aborts the pending acquire, and is the real cause.
    const loss = firstLoss([...held.values()]);
    // The caller has never seen that lease, so no work has run under it.
    throw loss === undefined ? error : Object.assign(loss, { outcome: 'not-done' });
  } finally {
    for (const end of unlink) end();
  }
}

/** Runs `work`, and releases the leases when it returns or throws. Throws if a lease was lost meanwhile. */
export async function runAndRelease<T>(
  method: string,
  leases: readonly Lease[],
  signal: AbortSignal | undefined,
  work: () => Promise<T> | T,
): Promise<T> {
  let result: T;
  let wereHeld: readonly boolean[];
  for (const lease of leases) beginWork(lease, 'lease');
  try {
    result = await runUnder(leases[0], work);
    checkResult(method, result);
    wereHeld = leases.map((lease) => lease.isHeld());
  } catch (error) {
    const stops = [signal, ...leases.map((lease) => lease.signal)];
    const obeyed = stops.some((stop) => stop?.aborted === true && isCausedByAbort(error, stop.reason));
    if (obeyed) throw error;
    // The listener hears of the error once, but each domain has its own history.
    setWorkFailure(leases[0], { error });
    for (const other of leases.slice(1)) setWorkEnd(other, { outcome: 'failed' });
    throw error;
  } finally {
    await releaseAll(leases);
  }
  throwIfAnyLost(leases);
  // A close may have cut the work short.
  for (const lease of leases) throwIfStopped(lease);
  // Only the release reveals a loss since the last renewal. A TTL's expiry cannot precede the safe deadline, though.
  for (const [at, lease] of leases.entries()) {
    const loss = lossBeforeRelease(lease);
    const ranOut = loss?.ended?.reason === 'expired' && loss.ended.by !== CRASH_END.by;
    const expiredAfterWork = wereHeld[at] === true && ranOut;
    if (loss !== undefined && !expiredAfterWork) throw loss;
  }
  return result;
}

function firstLoss(leases: readonly Lease[]): LeaseLostError | undefined {
  return leases.find(({ state }) => state === 'lost')?.signal.reason as LeaseLostError | undefined;
}

function throwIfAnyLost(leases: readonly Lease[]): void {
  const loss = firstLoss(leases);
  if (loss !== undefined) throw loss;
}

function releaseAll(leases: readonly Lease[]): Promise<unknown> {
  return Promise.all(leases.map((lease) => lease.release()));
}
