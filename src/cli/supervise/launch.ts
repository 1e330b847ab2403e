/** Starts the command of `run`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { MARK_VARIABLE, Descendants, type Scope } from '../../base/os/watchdog/descendants.js';
import { readProcess } from '../../base/os/watchdog/process-table.js';

/** How a command ended. */
export type CommandEnd =
  | { readonly type: 'exited'; readonly code: number }
  | { readonly type: 'signalled'; readonly signal: NodeJS.Signals }
  /** The command never ran, for example because it was not found or is not executable. */
  | { readonly type: 'notStarted'; readonly error: NodeJS.ErrnoException };

/** A command and what it inherits. */
export interface LaunchOptions {
  /** The program's name or path, followed by its arguments. */
  readonly command: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** The open descriptors above 2 that the command inherits under the same numbers. */
  readonly descriptors?: readonly number[];
  /**
   * Whether the command stays in the process group of this process, and so keeps the terminal. This needs Linux.
   * Otherwise it gets its own group and session; Node cannot create a group without a session.
   */
  readonly sharesGroup?: boolean;
}

/** A command that was started. */
export interface Launched {
  /** Resolves when the command itself has exited; its descendants may still run. Never rejects. */
  readonly ended: Promise<CommandEnd>;
  readonly descendants: Descendants;
}

/**
 * Starts a command with the standard streams of this process. `announce` is called before the start, with a scope that
 * finds the command without its process id.
 */
export function launch(options: LaunchOptions, announce: (scope: Scope) => void): Launched {
  const { command, environment, descriptors = [], sharesGroup = false } = options;
  const [file = '', ...rest] = command;
  const mark = randomUUID();
  announce({ type: 'tree', mark, known: [] });
  const child = spawn(file, rest, {
    detached: !sharesGroup,
    stdio: Array.from({ length: Math.max(2, ...descriptors) + 1 }, (_, fd) =>
      fd <= 2 || descriptors.includes(fd) ? fd : 'ignore',
    ),
    env: withMark(environment, mark),
  });
  return { ended: endOf(child), descendants: new Descendants(scopeOf(child.pid, mark, sharesGroup)) };
}

/** Adds a mark to those of the enclosing runs. */
export function withMark(environment: NodeJS.ProcessEnv, mark: string): NodeJS.ProcessEnv {
  const outer = environment[MARK_VARIABLE];
  return { ...environment, [MARK_VARIABLE]: outer === undefined ? mark : `${outer},${mark}` };
}

function scopeOf(pid: number | undefined, mark: string, sharesGroup: boolean): Scope | undefined {
  if (pid === undefined) return undefined;
  if (!sharesGroup) return { type: 'group', id: pid };
  const self = readProcess(process.pid);
  const child = readProcess(pid);
  return {
    type: 'tree',
    mark,
    known: child === undefined ? [] : [child],
    session: self?.session,
    ownGroup: self?.group === process.pid && child !== undefined ? { id: self.group, since: child.started } : undefined,
  };
}

/** Resolves when a child has exited or has failed to start. */
export function endOf(child: ChildProcess): Promise<CommandEnd> {
  return new Promise((resolve) => {
    // `error` also reports a failed `child.kill`, but that is never called, so the spawn has failed.
    child.once('error', (error) => {
      resolve({ type: 'notStarted', error });
    });
    child.once('exit', (code, signal) => {
      resolve(signal === null ? { type: 'exited', code: code ?? 0 } : { type: 'signalled', signal });
    });
  });
}
