/**
 * Runs a command under a lease. When the lease is lost or about to be, the command gets the stop signal and later
 * SIGKILL. The stop signal is sent `killAfterMs` before the lease's safe deadline, so SIGKILL comes no later than that
 * deadline. The domain therefore cannot be granted again while the command runs, unless this process was paused or an
 * operator ended the lease.
 */
import { LeaseLostError } from '../client/errors.js';
import type { Lease } from '../client/lease/lease.js';
import { type CommandEnd, ProcessGroup } from './process-group.js';
import { REASONS } from './views.js';

/** The command to run and the way to stop it. */
export interface SuperviseOptions {
  /** The program's name or path, followed by its arguments. */
  readonly command: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** The signal that the command gets when the lease is lost. */
  readonly stopSignal: NodeJS.Signals;
  /** The delay between `stopSignal` and SIGKILL, in milliseconds. */
  readonly killAfterMs: number;
  /** Shows a line to the user. */
  readonly say: (text: string) => void;
  /** Called once, right after the spawn, with a function that forwards a signal to the command's process group. */
  readonly forward: (send: (signal: NodeJS.Signals) => void) => void;
}

/** The result of a supervised run. */
export type Outcome =
  | CommandEnd
  /** The lease was lost, or was about to be, before the whole process group had exited. */
  | { readonly type: 'lost' };

/** The longest interval between two checks of the lease's deadline, in milliseconds. */
const MAX_CHECK_INTERVAL_MS = 1_000;

/** Runs the command and resolves when its whole process group has exited. */
export async function supervise(lease: Pick<Lease, 'signal' | 'leftMs'>, options: SuperviseOptions): Promise<Outcome> {
  const { command, environment, stopSignal, killAfterMs, say, forward } = options;
  const group = new ProcessGroup(command, environment);
  forward((signal) => {
    group.signal(signal);
  });
  let stopped = false;
  const isStopped = (): boolean => stopped;
  let checkTimer: NodeJS.Timeout | undefined;
  let kill: NodeJS.Timeout | undefined;
  const killNow = (): void => {
    group.signal('SIGKILL');
  };
  const stop = (why: string): void => {
    stopped = true;
    say(`${why} The command gets ${stopSignal}${killAfterMs === 0 ? '' : `, and SIGKILL after ${killAfterMs} ms`}.`);
    group.signal(stopSignal);
    kill = setTimeout(killNow, killAfterMs);
  };
  const lost = (): void => {
    // If the stop signal was already sent because the deadline was near, no grace period is left.
    if (stopped) killNow();
    else stop(`The lease is lost: ${whyLost(lease.signal.reason)}.`);
  };
  const checkDeadline = (): void => {
    // `leftMs` reads the clocks. If the deadline has passed, it aborts the lease's signal, which calls `lost`.
    const leftMs = lease.leftMs();
    if (isStopped()) return;
    if (leftMs <= killAfterMs)
      stop(`The lease is nearly lost: no renewal was confirmed, and ${Math.floor(leftMs)} ms are left.`);
    else checkTimer = setTimeout(checkDeadline, Math.min(leftMs - killAfterMs, MAX_CHECK_INTERVAL_MS));
  };
  // If this process crashes, the lease is no longer renewed, so the command must not survive it.
  process.once('exit', killNow);
  lease.signal.addEventListener('abort', lost);
  try {
    if (lease.signal.aborted) lost();
    else checkDeadline();
    const end = await group.ended;
    if (end.type === 'notStarted') return end;
    if (!group.isGone()) {
      if (!isStopped()) say('The command has exited; the lease is kept until its remaining child processes exit.');
      await group.untilGone();
    }
    // This process may have been paused past the deadline since the last check.
    lease.leftMs();
    return isStopped() ? { type: 'lost' } : end;
  } finally {
    clearTimeout(checkTimer);
    clearTimeout(kill);
    lease.signal.removeEventListener('abort', lost);
    process.off('exit', killNow);
  }
}

function whyLost(reason: unknown): string {
  const ended = reason instanceof LeaseLostError ? reason.ended : undefined;
  if (ended === undefined) return 'no renewal was confirmed before its safe deadline';
  const who = ended.by === '' ? '' : ` (${ended.by}: ${ended.note})`;
  return `${REASONS[ended.reason]}${who}`;
}
