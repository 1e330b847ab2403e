/** The one lease of `run` and `lock`. */
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import type { Lease } from '../../client/lease/lease.js';
import type { AcquireArgs } from '../leases/acquire-options.js';
import type { Ending, Session } from './session.js';

/**
 * Acquires one lease, works under it, and releases it. Returns the exit code of `work`, or that of the signal that ended
 * the wait. Throws if the lease is not granted.
 */
export async function withLease(
  session: Session,
  args: AcquireArgs,
  work: (lease: Lease) => Promise<Ending>,
): Promise<number> {
  const lease = await acquire(session, args);
  if (lease === undefined) return session.interruptedCode;
  const { code } = await work(lease);
  // A second signal lets the user skip the wait for the release.
  const skipped = new Promise<void>((resolve) => {
    session.onSignal(resolve);
  });
  await Promise.race([lease.release(), skipped]);
  return code;
}

/** Returns undefined if a signal ended the wait. */
async function acquire(session: Session, args: AcquireArgs): Promise<Lease | undefined> {
  const { domain, ttlMs = DEFAULT_TTL_MS, waitMs, slots, coolDownMs, minHoldMs = 0, shared = false } = args;
  const metadata = Object.fromEntries(args.metadata);
  const signal = session.interrupted;
  const waiting = new AbortController();
  if (waitMs > 0) session.showQueue(domain, waiting.signal);
  try {
    return await session.client.acquire(domain, {
      ttlMs,
      waitMs,
      slots,
      coolDownMs,
      minHoldMs,
      shared,
      crashGraceMs: args.crashGraceMs ?? 0,
      metadata,
      signal,
    });
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    waiting.abort();
  }
}
