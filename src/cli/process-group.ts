/** Child processes that are signalled and awaited as a group. */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

/** How a command ended. */
export type CommandEnd =
  | { readonly type: 'exited'; readonly code: number }
  | { readonly type: 'signalled'; readonly signal: NodeJS.Signals }
  /** The command never ran, for example because it was not found or is not executable. */
  | { readonly type: 'notStarted'; readonly error: NodeJS.ErrnoException };

/** The first interval between checks for leftover processes, in milliseconds. It doubles up to the maximum. */
const FIRST_POLL_MS = 20;
const MAX_POLL_MS = 500;

/**
 * Runs a command in its own process group, so that signals reach all its descendants and their exit can be detected.
 * A process that leaves the group, such as a daemon that calls setsid, is not tracked.
 */
export class ProcessGroup {
  /** Resolves when the command itself has exited; the rest of its group may still run. Never rejects. */
  readonly ended: Promise<CommandEnd>;
  /** The process id, which is also the group id. Undefined if the command did not start or the group is gone. */
  #id: number | undefined;

  /** Starts `command` (its name or path, then its arguments) with this process's standard streams. */
  constructor(command: readonly string[], environment: NodeJS.ProcessEnv) {
    const [file = '', ...rest] = command;
    const child = spawn(file, rest, { detached: true, stdio: 'inherit', env: environment });
    this.#id = child.pid;
    this.ended = new Promise((resolve) => {
      // `error` also reports a failed `child.kill`, but this class never calls it, so the spawn has failed.
      child.once('error', (error) => {
        resolve({ type: 'notStarted', error });
      });
      child.once('exit', (code, signal) => {
        resolve(signal === null ? { type: 'exited', code: code ?? 0 } : { type: 'signalled', signal });
      });
    });
  }

  /** Sends `signal` to the whole group. Does nothing if the group is gone. */
  signal(signal: NodeJS.Signals): void {
    if (this.#id === undefined) return;
    try {
      process.kill(-this.#id, signal);
    } catch (error) {
      // ESRCH: the group is gone. EPERM: all its remaining processes belong to another user.
      if (!isErrno(error, 'ESRCH') && !isErrno(error, 'EPERM')) throw error;
    }
  }

  /** Whether the whole group has exited. After that, no signal is sent, because the id may be reused. */
  isGone(): boolean {
    if (this.#id !== undefined && !runs(this.#id)) this.#id = undefined;
    return this.#id === undefined;
  }

  /** Resolves once {@link isGone} is true. Call it after {@link ended} has resolved. */
  async untilGone(): Promise<void> {
    for (let ms = FIRST_POLL_MS; !this.isGone(); ms = Math.min(2 * ms, MAX_POLL_MS)) await pause(ms);
  }
}

/** Whether the group has a process that is not a zombie. */
function runs(group: number): boolean {
  try {
    process.kill(-group, 0);
  } catch (error) {
    return !isErrno(error, 'ESRCH');
  }
  return process.platform !== 'linux' || !onlyZombies(group);
}

/**
 * Whether all processes of the group are zombies. They stay in the group forever in a container whose PID 1 does not
 * reap them. If `/proc` shows no process of the group, they are hidden (`hidepid`) and count as running.
 */
function onlyZombies(group: number): boolean {
  const states = readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      // The format is "pid (name) state parent group …". The name may contain any character, including parentheses.
      const text = readFileSync(`/proc/${name}/stat`, 'latin1');
      const [state = '', , of = ''] = text.slice(text.lastIndexOf(')') + 2).split(' ');
      return Number(of) === group ? [state] : [];
    } catch {
      // The process exited after the directory was read.
      return [];
    }
  });
  return states.length > 0 && states.every((state) => state === 'Z' || state === 'X');
}

function isErrno(error: unknown, code: string): boolean {
  return error instanceof Error && (error as NodeJS.ErrnoException).code === code;
}
