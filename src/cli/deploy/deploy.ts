import { shellWord } from '../../base/shell-word.js';
import type { CommandSpec, OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { readDirectory } from '../cert/names.js';
import type { Caller } from './caller.js';
import { readSshUser } from './read.js';
import { runTask } from './run-task.js';
import { execOnHost } from './ssh/exec.js';
import { type Subcommand, SUBCOMMANDS, TASK_OPTIONS } from './subcommands.js';

const EXEC = 'exec';

const LOGIN_OPTIONS: readonly OptionSpec[] = [
  { flag: 'dir', value: 'FOLDER', about: 'the directory of the deployment, with its keys and settings (required)' },
  {
    flag: 'ssh-user',
    value: 'NAME',
    about: 'log in as this user, who is root or may use sudo without a password; the directory remembers it',
  },
];

const MODE_OPTIONS: readonly OptionSpec[] = [
  { flag: 'dry-run', about: 'inspect the hosts and show the plan, but change nothing' },
  { flag: 'print-steps', about: 'change only the directory, connect to no host, and print the steps for a person' },
  { flag: 'yes', about: 'agree to the plan without a question' },
  { flag: 'skip-checks', about: "do not check the hosts' names, ports, clocks and free space" },
];

/** `fencepost deploy`. */
export const spec: CommandSpec = {
  operands: '<task>',
  subcommands: [
    ...SUBCOMMANDS.map(({ name, operands = '', about, flags = [] }) => ({
      name,
      operands,
      about,
      takes: (flag: string) => flags.includes(flag) || !TASK_OPTIONS.some((option) => option.flag === flag),
    })),
    {
      name: EXEC,
      operands: '-- <command>…',
      about: "run a fencepost command, such as health, as an operator on a node's host",
      takes: (flag) => LOGIN_OPTIONS.some((option) => option.flag === flag),
    },
  ],
  options: [...LOGIN_OPTIONS, ...TASK_OPTIONS, ...MODE_OPTIONS],
  notes: `A task inspects the hosts through your ssh, shows its plan, and asks before it stops a node. It ends at the first
failure, and continues from there when you repeat it. The server archive must be in the working directory, or beside
the folder that was unpacked from it. See docs/operations/deploy.md and docs/operations/change.md.`,
  exitCodes: `Exit codes: 0 success; 1 you did not agree to the plan; 2 usage error, or the directory cannot be used; 3 a host or
the cluster is not ready for the task, or a step failed. exec has the exit code of its command.`,
  async run(input, io) {
    const command = input.afterDashes();
    const name = input.subcommand([...SUBCOMMANDS.map((each) => each.name), EXEC], ownersOfFlags());
    const dir = readDirectory(input);
    const user = readSshUser(input);
    if (name === EXEC) return await execOnHost(input, io, { dir, user, command });
    const task = SUBCOMMANDS.find((each) => each.name === name);
    if (command.length > 0) input.addProblem(`only ${EXEC} takes a command after --`);
    const request = task?.plan(input) ?? {};
    const way = readWay(input);
    if (task === undefined || dir === '') input.finish();
    const caller: Caller = {
      way,
      dir,
      user,
      agreed: input.has('yes'),
      checksHosts: !input.has('skip-checks'),
      command: commandOf(input, task),
      request,
    };
    return await runTask(caller, input, io);
  },
};

function readWay(input: Input): Caller['way'] {
  if (input.has('dry-run') && input.has('print-steps'))
    input.addProblem('--dry-run changes nothing, and --print-steps changes the directory: give one of them');
  if (input.has('dry-run')) return 'dry run';
  return input.has('print-steps') ? 'printed' : 'ssh';
}

function ownersOfFlags(): Record<string, string[]> {
  const ownersOf = (flag: string): string[] =>
    SUBCOMMANDS.filter(({ flags }) => flags?.includes(flag)).map(({ name }) => name);
  return Object.fromEntries(TASK_OPTIONS.map(({ flag }) => [flag, ownersOf(flag)]));
}

/** Returns the words that describe the task, for the list of runs. */
function commandOf(input: Input, task: Subcommand | undefined): string {
  const flags = (task?.flags ?? []).flatMap((flag) => {
    const value = input.value(flag);
    if (value === true) return [`--${flag}`];
    return (value === undefined ? input.texts(flag) : [value]).flatMap((each) => [`--${flag}`, each]);
  });
  return ['deploy', ...input.typedOperands, ...flags].map(shellWord).join(' ');
}
