/**
 * Runs a command under a lease. When the lease is lost or about to be, the command gets the stop signal and later
 * SIGKILL. The stop signal is sent `killAfterMs` before the lease's safe deadline, so SIGKILL comes no later than that
 * deadline. The domain therefore cannot be granted again while the command runs, unless an operator or a broken
 * lifeline ended the lease. The watchdog keeps that promise if this process dies or is suspended.
 */
import { LeaseLostError } from '../../client/errors.js';
import type { Lease } from '../../client/lease/lease.js';
import { reasonOf } from '../leases/views.js';
import { type CommandEnd, launch, type LaunchOptions } from './launch.js';
import type { Scope } from '../../base/os/watchdog/descendants.js';
import { machineMs, type Orders } from '../../base/os/watchdog/orders.js';
import type { Watchdog } from '../../base/os/watchdog/watchdog.js';

/** The command to run and the way to stop it. */
export interface SuperviseOptions extends LaunchOptions {
  /** Receives the command's processes and each new deadline. */
  readonly watchdog?: Pick<Watchdog, 'instruct' | 'hasExpired'>;
  /** The signal that the command gets when the lease is lost. */
  readonly stopSignal: NodeJS.Signals;
  /** The delay between `stopSignal` and SIGKILL, in milliseconds. */
  readonly killAfterMs: number;
  /** The command is stopped in the same way after this many milliseconds. */
  readonly timeLimitMs?: number | undefined;
  /** The command is stopped in the same way when this signal aborts. */
  readonly cancel?: AbortSignal;
  /** The lease ends this many milliseconds after the death of this process. 0 means that only its TTL applies. */
  readonly crashGraceMs?: number;
  /** What the watchdog runs after it has stopped the command. */
  readonly release?: Orders['release'];
  /** Shows a line to the user. */
  readonly say: (text: string) => void;
  /** Called once, right after the spawn, with a function that forwards a signal to the command and its descendants. */
  readonly forward: (send: (signal: NodeJS.Signals) => void) => void;
}

/** The result of a supervised run. */
export type Outcome =
  | CommandEnd
  /** The lease was lost, or was about to be, before the command and its descendants had exited. */
  | { readonly type: 'lost' }
  | { readonly type: 'timedOut' }
  | { readonly type: 'cancelled' };

/** The longest interval between two checks of the lease's deadline, in milliseconds. */
const MAX_CHECK_INTERVAL_MS = 1_000;
/** The same limit as a fraction of the time left. The watchdog must learn of a renewal before the old deadline. */
const MAX_CHECK_INTERVAL_FRACTION = 1 / 4;

/** Runs the command and resolves when it and its descendants have exited. */
export async function supervise(lease: Pick<Lease, 'signal' | 'leftMs'>, options: SuperviseOptions): Promise<Outcome> {
  const { stopSignal, killAfterMs, timeLimitMs, say, forward, watchdog, crashGraceMs = 0 } = options;
  // The lifeline closes with this process, although the command still runs. The command must be gone within the grace.
  const afterDeath = {
    stopSignal,
    killAfterMs: crashGraceMs === 0 ? killAfterMs : Math.min(killAfterMs, crashGraceMs / 2),
  };
  /** Returns the time left. `leftMs` reads the clocks; if the deadline has passed, it aborts the lease's signal. */
  const instruct = (scope: Scope | undefined, release?: Orders['release']): number => {
    const nowMs = machineMs();
    const leftMs = lease.leftMs();
    if (leftMs > 0) watchdog?.instruct({ scope, deadlineMs: nowMs + leftMs, ...afterDeath, release });
    return leftMs;
  };
  const { ended, descendants } = launch(options, (scope) => {
    // This scope can miss a command that is just starting, so it must not lead to a release.
    if (watchdog !== undefined) instruct(scope);
  });
  forward((signal) => {
    descendants.signal(signal);
  });
  let stopped: 'lost' | 'timedOut' | 'cancelled' | undefined;
  const isStopped = (): boolean => stopped !== undefined;
  let checkTimer: NodeJS.Timeout | undefined;
  let kill: NodeJS.Timeout | undefined;
  const killNow = (): void => {
    descendants.signal('SIGKILL');
  };
  const stop = (why: string, cause: typeof stopped = 'lost'): void => {
    stopped = cause;
    say(`${why} The command gets ${stopSignal}${killAfterMs === 0 ? '' : `, and SIGKILL after ${killAfterMs} ms`}.`);
    descendants.signal(stopSignal);
    kill = setTimeout(killNow, killAfterMs);
  };
  const lost = (): void => {
    // If the stop signal was already sent because the deadline was near, no grace period is left.
    if (isStopped()) killNow();
    else stop(`The lease is lost: ${whyLost(lease.signal.reason)}.`);
  };
  const checkDeadline = (): void => {
    const leftMs = instruct(descendants.refresh(), options.release);
    if (isStopped()) return;
    if (leftMs <= killAfterMs)
      stop(`The lease is nearly lost: no renewal was confirmed, and ${Math.floor(leftMs)} ms are left.`);
    else {
      const intervalMs = Math.min(leftMs - killAfterMs, leftMs * MAX_CHECK_INTERVAL_FRACTION, MAX_CHECK_INTERVAL_MS);
      checkTimer = setTimeout(checkDeadline, intervalMs);
    }
  };
  const timeOut = (): void => {
    if (!isStopped()) stop(`The time limit of ${String(timeLimitMs)} ms has passed.`, 'timedOut');
  };
  const cancel = (): void => {
    if (!isStopped()) stop('A second signal has arrived.', 'cancelled');
  };
  options.cancel?.addEventListener('abort', cancel);
  const limit = timeLimitMs === undefined ? undefined : setTimeout(timeOut, timeLimitMs);
  // If this process crashes, the lease is no longer renewed, so the command must not survive it.
  process.once('exit', killNow);
  lease.signal.addEventListener('abort', lost);
  try {
    if (lease.signal.aborted) lost();
    else checkDeadline();
    const end = await ended;
    if (end.type === 'notStarted') return end;
    if (!descendants.isGone()) {
      if (!isStopped()) say('The command has exited; the lease is kept until its remaining child processes exit.');
      await descendants.untilGone();
    }
    // This process may have been paused past the deadline since the last check.
    lease.leftMs();
    if (stopped !== undefined) return { type: stopped };
    if (watchdog?.hasExpired() !== true) return end;
    say('The lease was nearly lost while this process was suspended. The command got SIGKILL.');
    return { type: 'lost' };
  } finally {
    // Nothing is left to kill, unless an error ended the supervision.
    killNow();
    clearTimeout(checkTimer);
    clearTimeout(kill);
    clearTimeout(limit);
    lease.signal.removeEventListener('abort', lost);
    options.cancel?.removeEventListener('abort', cancel);
    process.off('exit', killNow);
  }
}

function whyLost(reason: unknown): string {
  const ended = reason instanceof LeaseLostError ? reason.ended : undefined;
  if (ended === undefined) return 'no renewal was confirmed before its safe deadline';
  const who = ended.by === '' ? '' : ` (${ended.by}: ${ended.note})`;
  return `${reasonOf(ended)}${who}`;
}
