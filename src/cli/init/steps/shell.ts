/** Prints the steps as lines that an operator can paste into a shell. */
import { shellWord } from '../../../base/shell-word.js';
import {
  archiveName,
  hasNode,
  isCopied,
  PACK_DATA,
  retireData,
  STOP_BACKUPS,
  stopNode,
  unpackData,
} from './on-host.js';
import type { Action, Command, CopyData, Flag, Install, Step, Target } from './step.js';
import { chain, type Path, pathWord } from './text.js';

/** The deployment that the steps belong to. */
export interface Scene {
  readonly cluster: string;
  readonly path: Path;
}

/** Returns the title, and one command on each further line. */
export function printStep(step: Step, scene: Scene): string {
  if (step.type === 'notice') return step.title;
  if (step.type === 'chore') return withLines(step.title, step.lines);
  const title = step.advice === undefined ? `${step.title}:` : `${step.title}. ${step.advice}:`;
  return withLines(
    title,
    step.actions.map((action) => lineOf(action, scene)),
  );
}

export function withLines(title: string, lines: readonly string[]): string {
  return [title, ...lines].join('\n     ');
}

export function commandLine(command: Command): string {
  return ['fencepost', ...command.map(shellWord)].join(' ');
}

export function initLine(path: Path, flags: readonly Flag[]): string {
  const words = flags.map(([name, value]) => (value === undefined ? `--${name}` : `--${name} ${shellWord(value)}`));
  return [`fencepost init --dir ${path('.')}`, ...words].join(' ');
}

function lineOf(action: Action, { cluster, path }: Scene): string {
  switch (action.type) {
    case 'fencepost':
      return [action.command, ...(action.otherwise ? [action.otherwise] : [])].map(commandLine).join(' || ');
    case 'init':
      return initLine(path, action.flags);
    case 'install':
      return chain(action.guard && commandLine(action.guard), install(action, path));
    case 'stop':
      return chain(
        action.after && commandLine(action.after),
        action.guard && commandLine(action.guard),
        `${ssh(action.target)} ${shellWord(stopNode(cluster, action.target.name))}`,
      );
    case 'copy data':
      return copyData(action, cluster);
    case 'stop backups':
      return `${ssh(action.target)} ${STOP_BACKUPS}`;
    case 'fetch':
      return `scp ${remote(action.target, action.file)} ${action.file}`;
  }
}

/** Returns one line, because a failed copy must not run the installer of the older folder that is still on the host. */
function install({ target, program, file, words = [] }: Install, path: Path): string {
  const archive = program === true ? [archiveName(process.arch)] : [];
  const copied = [path(target.name), ...archive, ...(file === undefined ? [] : [pathWord(file)])];
  // The shell on the host reads the words a second time.
  const command = [`${target.name}/install.sh`, ...archive, ...words].map((word) => shellWord(shellWord(word)));
  return `scp -r ${copied.join(' ')} ${remote(target, '')} && ${ssh(target)} sh ${command.join(' ')}`;
}

function copyData(action: CopyData, cluster: string): string {
  const from = ssh(action.target);
  const transfer = chain(
    `${from} ${shellWord(hasNode(cluster, action.target.name))}`,
    `${from} ${PACK_DATA} | ssh root@${action.to} ${shellWord(unpackData(action))}`,
    `${from} ${shellWord(retireData(action))}`,
  );
  return `${from} ${isCopied(action)} || { ${transfer}; }`;
}

/** Without `-n`, ssh would swallow the pasted lines that follow. */
function ssh({ host }: Target): string {
  return `ssh -n root@${host}`;
}

function remote({ host }: Target, file: string): string {
  return shellWord(`root@${host.includes(':') ? `[${host}]` : host}:${file}`);
}
