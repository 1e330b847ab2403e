/** The steps of a task as data. `shell.ts` prints them, and `../ssh/perform.ts` carries them out. */
import { BACKUP_DOMAIN } from '../../../base/domain.js';
import type { Request } from '../request.js';

/** The arguments of a `fencepost` command. */
export type Command = readonly string[];

/** A folder of the directory, and the name with which ssh reaches its host. */
export interface Target {
  readonly name: string;
  readonly host: string;
}

/** Copies a folder to its host, and runs its `install.sh`. */
export interface Install {
  readonly type: 'install';
  readonly target: Target;
  /** What the installer does besides placing the files. A check places none. */
  readonly effect: 'none' | 'check' | 'restart' | 'new data';
  /** Whether the host gets the server archive. */
  readonly program?: boolean;
  /** A further file to copy from the operator's machine. */
  readonly file?: string | undefined;
  /** The installer's last arguments. */
  readonly words?: readonly string[];
  /** Succeeds if the cluster can spare what the effect takes from it. */
  readonly guard?: Command;
}

/** Stops a node for good, if the host has that node. */
export interface Stop {
  readonly type: 'stop';
  readonly target: Target;
  /** Succeeds if the cluster can spare the node. */
  readonly guard?: Command;
  /** Must succeed first, even if there is nothing to stop. */
  readonly after?: Command;
}

/** Removes a node with its keys and data from a host that it has left. */
export interface Erase {
  readonly type: 'erase';
  readonly target: Target;
  /** The id of the directory's first run. The host may since have gone to another deployment with the same names. */
  readonly firstRun: string;
  /** Whether a node that runs, or starts at boot, stays. Its new address may lead to the same machine. */
  readonly sparesLiveNode: boolean;
  /** Whether the history of leases stays on the host, because the cluster has no copy of it. */
  readonly sparesHistory: boolean;
}

/** Copies the data of a stopped node into the folder `copy` on another host, and retires the original. */
export interface CopyData {
  readonly type: 'copy data';
  readonly target: Target;
  readonly to: string;
  readonly copy: string;
}

/** The next run of a task that takes several. */
export interface LaterRun {
  readonly type: 'later run';
  readonly request: Request;
  /** Whether the run locks out any client that lacks its new files. */
  readonly awaitsClients: boolean;
}

export type HostAction =
  | Install
  | Stop
  | CopyData
  | Erase
  /** Removes a node with its data, or the schedule of the backups. */
  | { readonly type: 'uninstall'; readonly target: Target; readonly what: 'node' | 'backups' }
  | { readonly type: 'stop backups'; readonly target: Target }
  | { readonly type: 'fetch'; readonly target: Target; readonly file: string };

export type Action =
  | HostAction
  | LaterRun
  /** `otherwise` runs if `command` fails. `saves` is a file that the command writes, and that the operator should get. */
  | {
      readonly type: 'fencepost';
      readonly command: Command;
      readonly otherwise?: Command | undefined;
      readonly saves?: string;
    };

export type Step =
  /** `advice` concerns only a person who pastes the commands. */
  | {
      readonly type: 'actions';
      readonly title: string;
      readonly advice: string | undefined;
      readonly actions: readonly Action[];
    }
  /** Work that only a person can do, with any lines for their shell. */
  | { readonly type: 'chore'; readonly title: string; readonly lines: readonly string[] }
  /** Something that the operator must know at this point of the task. */
  | { readonly type: 'notice'; readonly title: string };

export const WAIT: Command = ['health', '--wait', '2m'];

/**
 * Returns the command that succeeds when a node may restart. Unlike `health`, it ignores alarms, because the restart may be
 * their remedy. A cluster of one or two nodes can spare none, so it only has to serve again after the previous restart.
 */
export function restartGuard(name: string, nodeCount: number): Command {
  return nodeCount >= 3 ? ['member', 'can-stop', '--timeout', '2m', name] : ['get', '--timeout', '2m', BACKUP_DOMAIN];
}

/** Returns a step, or none if there is no action. `title` and `advice` are sentences without their last full stop. */
export function step(title: string, actions: readonly Action[], advice?: string): Step[] {
  return actions.length === 0 ? [] : [{ type: 'actions', title, advice, actions }];
}

export function fencepost(...command: Command): Action {
  return { type: 'fencepost', command };
}

export function chore(title: string): Step {
  return { type: 'chore', title, lines: [] };
}

/** Returns a chore with lines for the shell, or none if there is no line. */
export function typedChore(title: string, lines: readonly string[]): Step[] {
  return lines.length === 0 ? [] : [{ type: 'chore', title, lines }];
}

export function notice(title: string): Step {
  return { type: 'notice', title };
}
