/** Prints the steps as lines that an operator can paste into a shell. */
import { shellWord } from '../../../base/shell-word.js';
import type { Caller } from '../caller.js';
import type { Request } from '../request.js';
import {
  archiveName,
  erase,
  hasNode,
  isCopied,
  PACK_DATA,
  retireData,
  STOP_BACKUPS,
  stopNode,
  uninstall,
  unpackData,
} from './on-host.js';
import { type Action, type Command, type CopyData, type Install, type Step, WAIT } from './step.js';
import { chain, type Path, pathIn, pathWord } from './text.js';

/** The deployment that the steps belong to. */
export interface Scene {
  readonly cluster: string;
  readonly caller: Caller;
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

/** Returns the command for a task of this deployment. */
export function deployLine(path: Path, ...words: readonly string[]): string {
  return `${commandLine(['deploy', ...words])} --dir ${path('.')}`;
}

function lineOf(action: Action, scene: Scene): string {
  const { cluster, caller } = scene;
  switch (action.type) {
    case 'fencepost':
      return [action.command, ...(action.otherwise ? [action.otherwise] : [])].map(commandLine).join(' || ');
    case 'later run':
      return laterCommandLine(caller, action.request);
    case 'install':
      return chain(action.guard && commandLine(action.guard), install(action, scene));
    case 'stop':
      return chain(
        action.after && commandLine(action.after),
        action.guard && commandLine(action.guard),
        script(action.target.host, stopNode(cluster, action), scene),
      );
    case 'uninstall':
      return script(action.target.host, uninstall(cluster, action), scene);
    case 'erase':
      // In a pasted task, an earlier step may have failed, and the old host then has the only data.
      return chain(
        action.sparesLiveNode ? commandLine(WAIT) : undefined,
        script(action.target.host, erase(cluster, action), scene),
      );
    case 'copy data':
      return copyData(action, scene);
    case 'stop backups':
      return `${asRoot(action.target.host, scene)} ${STOP_BACKUPS}`;
    case 'fetch':
      // The file belongs to root.
      return isRoot(scene)
        ? `scp ${remote(action.target.host, action.file, scene)} ${action.file}`
        : `(umask 077 && ${asRoot(action.target.host, scene)} cat ${action.file} >${action.file})`;
  }
}

/** Returns one line, because a failed copy must not run the installer of the older folder that is still on the host. */
function install({ target, program, file, words = [] }: Install, scene: Scene): string {
  const archive = program === true ? [archiveName(process.arch)] : [];
  const copied = [pathIn(scene.caller.dir)(target.name), ...archive, ...(file === undefined ? [] : [pathWord(file)])];
  // The shell on the host reads the words a second time.
  const command = [`${target.name}/install.sh`, ...archive, ...words].map((word) => shellWord(shellWord(word)));
  return `scp -r ${copied.join(' ')} ${remote(target.host, '', scene)} && ${asRoot(target.host, scene)} sh ${command.join(' ')}`;
}

function copyData(action: CopyData, scene: Scene): string {
  const { name, host } = action.target;
  const from = asRoot(host, scene);
  const transfer = chain(
    script(host, hasNode(scene.cluster, name), scene),
    `${from} ${PACK_DATA} | ${script(action.to, unpackData(action), scene).replace('ssh -n', 'ssh')}`,
    script(host, retireData(action), scene),
  );
  return `${from} ${isCopied(action)} || { ${transfer}; }`;
}

/** Returns the line that runs a whole script as root. */
function script(host: string, text: string, scene: Scene): string {
  const command = isRoot(scene) ? shellWord(text) : `sh -c ${shellWord(shellWord(text))}`;
  return `${asRoot(host, scene)} ${command}`;
}

/** Returns the words before a command that runs as root. Without `-n`, ssh would swallow the pasted lines that follow. */
function asRoot(host: string, scene: Scene): string {
  return `ssh -n ${scene.caller.user ?? 'root'}@${host}${isRoot(scene) ? '' : ' sudo'}`;
}

function isRoot({ caller: { user = 'root' } }: Scene): boolean {
  return user === 'root';
}

function remote(host: string, file: string, { caller: { user = 'root' } }: Scene): string {
  return shellWord(`${user}@${host.includes(':') ? `[${host}]` : host}:${file}`);
}

/** Returns the command line with which the operator asks for a later run. */
export function laterCommandLine({ dir, way }: Caller, later: Request): string {
  return tasksOf(later)
    .map((words) => deployLine(pathIn(dir), ...words) + (way === 'printed' ? ' --print-steps' : ''))
    .join(' && ');
}

/** Returns the caller of a later run that follows by itself. */
export function laterCaller(caller: Caller, request: Request): Caller {
  const command = tasksOf(request)
    .map((words) => `deploy ${words.join(' ')}`)
    .join(' && ');
  return { ...caller, command, request };
}

function tasksOf({ task, droppedTokens = [], started }: Request): string[][] {
  return [
    ...(droppedTokens.length > 0 ? [['drop-old-token', ...droppedTokens]] : []),
    ...(task === undefined ? [] : [[task.type]]),
    ...(started === true ? [['mark-started']] : []),
  ];
}
