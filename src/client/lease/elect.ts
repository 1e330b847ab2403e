/** Leader election among clients: campaign, lead while the lease is held, and campaign again after a loss. */
import { isError } from '../../base/is-error.js';
import { codesOf, errorsIn } from '../../base/error-codes.js';
import { CAMPAIGN_PAUSE_MS, LEADER_STOP_MS } from '../../base/protocol-times.js';
import { follow, onAbort } from '../abort.js';
import { FencepostError, LeaseLostError } from '../errors.js';
import { type AcquireOptions, checkResult } from '../options.js';
import { pause } from '../pause.js';
import type { Runtime } from '../runtime.js';
import { beginWork, isSelfReporting, type Lease, lossBeforeRelease, runUnder, setWorkFailure } from './lease.js';

/** The options of {@link Client.elect}. There is no `waitMs`, because a candidate waits without a time limit. */
export interface ElectOptions extends Omit<AcquireOptions, 'waitMs' | 'signal' | 'shared'> {
  /**
   * Ends the election for this process when it aborts. A candidate leaves the queue. A leader's `stop` signal aborts,
   * and its lease is released once `lead` has returned. Default: none.
   */
  readonly signal?: AbortSignal;
  /**
   * Called with each error after which the campaign continues, such as an unreachable cluster or a full queue. While
   * the whole cluster is unreachable, it is called at least once per `callTimeoutMs`. If it throws, `elect` rejects
   * with that error. Default: a warning, at most once a minute for the whole client.
   */
  readonly onRetry?: (error: FencepostError) => void;
}

/** The dependencies of {@link elect}. */
export interface ElectPorts {
  readonly runtime: Pick<Runtime, 'timers' | 'random'>;
  readonly warn: (text: string) => void;
  readonly warnOfWait: (error: FencepostError) => void;
  /** Aborts when the client is closed. The election rejects with its reason. */
  readonly close: AbortSignal;
  /** Acquires the lease, and calls `retrying` with each error after which it retries. */
  readonly acquire: (options: AcquireOptions, retrying?: (error: FencepostError) => void) => Promise<Lease>;
}

type Lead<T> = (lease: Lease, stop: AbortSignal) => Promise<T> | T;

/** The codes of the errors that a loss can cause: a stale token, a guard's time limit, and the loss itself. */
const LOSS_CODES = ['FT001', 'WORK_TIMEOUT', 'LEASE_LOST'];

/** Implements `Client.elect`, which documents the behaviour. */
export async function elect<T>(ports: ElectPorts, options: ElectOptions, lead: Lead<T>): Promise<T | undefined> {
  const { signal, onRetry, ...acquireOptions } = options;
  const quit = new AbortController();
  const unlink = [follow(ports.close, quit), follow(signal, quit)];
  try {
    for (;;) {
      ports.close.throwIfAborted();
      if (signal?.aborted === true) return undefined;
      const lease = await campaign(ports, { ...acquireOptions, waitMs: Infinity }, quit, onRetry);
      const term = lease === undefined ? undefined : await leadOnce(ports, lease, quit.signal, lead);
      if (term !== undefined) return term.value;
    }
  } finally {
    for (const end of unlink) end();
  }
}

/** Waits for the lease. Returns undefined after a retryable error, or if `quit` aborted. */
export async function campaign(
  { runtime, acquire, warnOfWait }: ElectPorts,
  options: AcquireOptions,
  quit: AbortController,
  onRetry: ElectOptions['onRetry'],
): Promise<Lease | undefined> {
  let thrown: { readonly error: unknown } | undefined;
  const retrying = (error: FencepostError): void => {
    try {
      onRetry?.(error);
    } catch (callbackError) {
      // Abort the acquire first, so that its request is withdrawn before the error is rethrown.
      thrown ??= { error: callbackError };
      quit.abort(callbackError);
    }
  };
  try {
    return await acquire({ ...options, signal: quit.signal }, onRetry && retrying);
  } catch (error) {
    if (thrown !== undefined) throw thrown.error;
    if (quit.signal.aborted) return undefined;
    if (!(error instanceof FencepostError) || !error.retryable) throw error;
    (onRetry ?? warnOfWait)(error);
    await pause(runtime.timers, CAMPAIGN_PAUSE_MS * (0.5 + runtime.random() / 2), quit.signal);
    return undefined;
  }
}

/** Runs `lead` under one lease. Returns undefined if `lead` threw the abort error, or a loss ended its term. */
async function leadOnce<T>(
  { runtime, warn }: ElectPorts,
  lease: Lease,
  quit: AbortSignal,
  lead: Lead<T>,
): Promise<{ readonly value: T } | undefined> {
  const stop = new AbortController();
  const unlink = [follow(lease.signal, stop), follow(quit, stop)];
  const warnOfLeader = (): void => {
    warn(
      `The leader of ${lease.domain} still runs ${LEADER_STOP_MS} ms after the loss of its lease, and blocks the next ` +
        'campaign. Make the leader return when its stop signal aborts.',
    );
  };
  unlink.push(
    onAbort(lease.signal, () => {
      if (!isSelfReporting(lease)) unlink.push(runtime.timers.set(LEADER_STOP_MS, warnOfLeader));
    }),
  );
  beginWork(lease, 'own');
  try {
    const value = await runUnder(lease, () => lead(lease, stop.signal));
    checkResult('elect', value);
    return lease.state === 'lost' && !quit.aborted ? undefined : { value };
  } catch (error) {
    if (stop.signal.aborted && isCausedByAbort(error, stop.signal.reason)) return undefined;
    setWorkFailure(lease, { error });
    // A short pause must not end an election that a longer one would continue.
    if (errorsIn(error).some((each) => each instanceof LeaseLostError && each.jeopardy === true)) return undefined;
    const codes = codesOf(error);
    if (LOSS_CODES.some((code) => codes.has(code)) && (await wasDeposed(lease))) return undefined;
    throw error;
  } finally {
    for (const end of unlink) end();
    await lease.release();
  }
}

/** Releases the lease, because only that reveals a loss since the last renewal. */
async function wasDeposed(lease: Lease): Promise<boolean> {
  await lease.release();
  const loss = lossBeforeRelease(lease);
  return lease.state === 'lost' || (loss !== undefined && loss.ended?.reason !== 'released');
}

/** Whether `error` comes from an operation that a signal aborted with `reason`. */
export function isCausedByAbort(error: unknown, reason: unknown): boolean {
  if (error === reason) return true;
  return isError(error) && (error.name === 'AbortError' || error.cause === reason);
}
