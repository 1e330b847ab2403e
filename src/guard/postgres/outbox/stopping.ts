/** How a dispatcher stops: first its claims, and after a grace its deliveries. */
import type { LeaseInput } from '../../core/types.js';

export interface Stop {
  /** Aborts when no further message may be claimed. */
  readonly claims: AbortSignal;
  /** Aborts when the deliveries in flight must end too. */
  readonly deliveries: AbortSignal;
}

/** Runs `work`. A lease that has ended gets no grace, because a successor may already send the same messages. */
export async function withGrace<T>(
  lease: LeaseInput,
  claims: AbortSignal,
  graceMs: number,
  work: (stop: Stop) => Promise<T>,
): Promise<T> {
  if (graceMs === 0) return await work({ claims, deliveries: claims });
  const expired = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const startGrace = (): void => {
    timer = setTimeout(() => {
      expired.abort(claims.reason);
    }, graceMs);
  };
  const leaseEnd = 'signal' in lease && lease.signal instanceof AbortSignal ? [lease.signal] : [];
  claims.addEventListener('abort', startGrace);
  try {
    return await work({ claims, deliveries: AbortSignal.any([expired.signal, ...leaseEnd]) });
  } finally {
    claims.removeEventListener('abort', startGrace);
    clearTimeout(timer);
  }
}

/** Waits for `work`, but throws the signal's reason as soon as it aborts. */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => {
    reject(signal.reason);
  };
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort);
  try {
    return await Promise.race([aborted, work]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
