/**
 * `fencepost init`, which the releases up to 0.7.0 had in place of `fencepost deploy`. This file translates its flags into a
 * request. No other file knows them.
 */
import { shellWord } from '../../../base/shell-word.js';
import type { CommandSpec, OptionSpec } from '../../arguments/command.js';
import { Input } from '../../arguments/input.js';
import { CA_DIRECTORY, readDirectory, readNode } from '../../cert/names.js';
import type { Caller } from '../caller.js';
import type { Deployment, Recorded } from '../deployment.js';
import { readPlan } from '../plan.js';
import { readClient, readRebuildTerms, readSchedule, readSshUser } from '../read.js';
import type { ClusterTask, Request } from '../request.js';
import { runTask } from '../run-task.js';
import { pathIn } from '../steps/text.js';

function repeatable(flag: string, value: string, about: string): OptionSpec {
  return { flag, value, about: `${about}; may be repeated`, repeatable: true };
}

/** The flags that describe the task. Their order is that of the text in the records of earlier releases. */
const TASK_OPTIONS: readonly OptionSpec[] = [
  repeatable('node', 'ID=HOST,…', 'as deploy create, add-node or replace-host'),
  repeatable('client', 'NAME=PREFIX,…', 'as deploy add-client'),
  repeatable('operator', 'NAME', 'as deploy add-operator'),
  { flag: 'cluster', value: 'NAME', about: 'as in deploy create' },
  { flag: 'started', about: 'as deploy mark-started' },
  repeatable('replace', 'ID', 'as deploy reinstall'),
  repeatable('remove', 'ID', 'as deploy remove-node'),
  { flag: 'upgrade', about: 'as deploy upgrade' },
  repeatable('rotate', 'NAME', 'as deploy rotate-token'),
  repeatable('revoke', 'NAME', 'as deploy revoke'),
  { flag: 'rotate-ca', about: 'as deploy rotate-ca' },
  { flag: 'switch-ca', about: 'as deploy switch-ca' },
  repeatable('drop-old', 'NAME', 'as deploy drop-old-token; for "ca", as drop-old-ca; for an address, as --mistyped'),
  { flag: 'backup', value: 'HOST', about: 'as deploy schedule-backups' },
  { flag: 'backup-every-ms', value: 'MS', about: 'as --every of deploy schedule-backups' },
  { flag: 'backup-keep', value: 'N', about: 'as --keep of deploy schedule-backups' },
  { flag: 'restore', value: 'FILE', about: 'as deploy restore' },
  { flag: 'recover', value: 'ID', about: 'as deploy recover' },
  { flag: 'bootstrap', about: 'as deploy bootstrap' },
  { flag: 'grant-freeze-ms', value: 'MS', about: 'as in deploy restore' },
  { flag: 'floor', value: 'TOKEN', about: 'as in deploy restore' },
  { flag: 'move', about: 'as deploy move, to the machines in --node' },
  { flag: 'readdress', about: 'as deploy readdress, to the addresses in --node' },
  repeatable('mistyped', 'ADDRESS', 'as in deploy, whose advice this command prints too'),
];

/** These flags only list what exists, so a run with no other flag renews the certificates. */
const LISTING_FLAGS = ['node', 'client', 'operator', 'cluster'];
const PLAIN_TASKS = ['move', 'readdress', 'upgrade', 'rotate-ca', 'switch-ca'] as const;

/** `fencepost init`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'dir', value: 'FOLDER', about: 'the directory of the deployment (required)' },
    { flag: 'ssh', about: 'carry out the steps on the hosts through ssh, instead of printing them' },
    { flag: 'ssh-user', value: 'NAME', about: 'log in as this user, who is root or may use sudo without a password' },
    { flag: 'yes', about: 'with --ssh: do not ask before stopping a node' },
    ...TASK_OPTIONS,
  ],
  notes: `Use fencepost deploy instead, which works on the same directories. This command remains for the scripts of earlier
releases. A run that adds nothing and has no task renews the certificates. With --ssh, this machine must reach port 7101
of the nodes.`,
  exitCodes: `Exit codes: 0 success; 1 you did not agree to the plan; 2 usage error, or the directory cannot be used; 3 a host or
the cluster is not ready for the task, or a step failed. Only --ssh exits with 1 or 3.`,
  async run(input, io) {
    const dir = readDirectory(input);
    const user = readSshUser(input);
    const usesSsh = input.has('ssh');
    if (input.has('yes') && !usesSsh) input.addProblem('--yes applies only to --ssh: add --ssh');
    if (dir === '') {
      await readPlan(requestOf(input, undefined), input, undefined);
      input.finish();
    }
    const flags = flagsOf(input);
    const login = [...(usesSsh ? ['--ssh'] : []), ...(user === undefined ? [] : ['--ssh-user', user])];
    let request: Request | undefined;
    const caller: Caller = {
      way: usesSsh ? 'ssh' : 'printed',
      dir,
      user,
      agreed: input.has('yes'),
      checksHosts: false,
      succeedsWithoutHosts: false,
      needsOnlySsh: false,
      command: `init ${flags}`.trimEnd(),
      commandOf: (later) => ['init', ...flagsFor(later)].join(' '),
      recorded: (command) => command.replace(/^init ?/, ''),
      requestOf: (recorded) => (request ??= requestOf(input, recorded)),
      // A script may look for this command among the printed steps.
      spell: (later) => ['fencepost init --dir', pathIn(dir)('.'), ...flagsFor(later), ...login].join(' '),
      upgradeRecord: (recorded) => withRequests(recorded, flags, caller.requestOf(recorded)),
    };
    return await runTask(caller, input, io);
  },
};

function requestOf(input: Input, recorded: Recorded | undefined): Request {
  const dropped = input.texts('drop-old').filter((text) => text !== CA_DIRECTORY);
  const droppedNames = dropped.filter((text) => isAddress(text, stateBefore(input, recorded)));
  const hasSchedule = ['backup', 'backup-every-ms', 'backup-keep'].some((flag) => input.has(flag));
  return {
    cluster: input.text('cluster'),
    nodes: input.texts('node').map((text) => readNode(input, text)),
    droppedNames: [...droppedNames, ...input.texts('mistyped')],
    emptied: input.texts('replace'),
    removed: input.texts('remove'),
    clients: input.texts('client').map((text) => readClient(input, text)),
    operators: input.texts('operator'),
    rotated: input.texts('rotate'),
    droppedTokens: dropped.filter((text) => !droppedNames.includes(text)),
    revoked: input.texts('revoke'),
    backup: hasSchedule
      ? { host: input.text('backup'), ...readSchedule(input, 'backup-every-ms', 'backup-keep') }
      : undefined,
    started: input.has('started'),
    renews: TASK_OPTIONS.every(({ flag }) => LISTING_FLAGS.includes(flag) || !input.has(flag)),
    task: taskOf(input),
  };
}

/** A repeated command is planned from the state before the latest run. */
function stateBefore(input: Input, recorded: Recorded | undefined): Deployment | undefined {
  const repeats = recorded?.latest?.flags === flagsOf(input);
  return repeats ? recorded.latest?.before : recorded;
}

/** A client of the same name comes first. */
function isAddress(text: string, state: Deployment | undefined): boolean {
  if (state === undefined || state.clients.some(({ name }) => name === text)) return false;
  return state.nodes.some(({ hosts }) => hosts.includes(text));
}

function taskOf(input: Input): ClusterTask | undefined {
  const rebuilds = ['restore', 'recover', 'bootstrap'].filter((flag) => input.has(flag));
  const plain = PLAIN_TASKS.filter((flag) => input.has(flag));
  const dropsCa = input.texts('drop-old').includes(CA_DIRECTORY);
  const [first, second] = [...rebuilds, ...plain, ...(dropsCa ? ['drop-old ca'] : [])];
  if (second !== undefined)
    input.addProblem(`--${first} and --${second} are two tasks: finish one, and then run the other`);
  if (first === 'restore') return { type: first, file: input.text(first) ?? '', ...readRebuildTerms(input, 0) };
  if (first === 'recover') return { type: first, survivor: input.text(first) ?? '', ...readRebuildTerms(input, 0) };
  if (first === 'bootstrap') return { type: first, ...readRebuildTerms(input, 1) };
  if (input.has('floor') || input.has('grant-freeze-ms'))
    input.addProblem('--floor and --grant-freeze apply only to --restore, --recover and --bootstrap');
  const type = plain[0] ?? (dropsCa ? 'drop-old-ca' : undefined);
  return type && { type };
}

/** Returns the flags of a later run. */
function flagsFor({ task, droppedTokens = [], started }: Request): string[] {
  return [
    ...droppedTokens.map((name) => `--drop-old ${shellWord(name)}`),
    ...(task === undefined ? [] : [task.type === 'drop-old-ca' ? `--drop-old ${CA_DIRECTORY}` : `--${task.type}`]),
    ...(started === true ? ['--started'] : []),
  ];
}

/** Returns the flags that describe the task, as earlier releases have recorded them. */
function flagsOf(input: Input): string {
  return TASK_OPTIONS.filter(({ flag }) => input.has(flag))
    .flatMap(({ flag }) => {
      const value = input.value(flag);
      if (value === true) return `--${flag}`;
      const values = value === undefined ? input.texts(flag).toSorted() : [value];
      return values.map((each) => `--${flag} ${shellWord(each)}`);
    })
    .join(' ');
}

/** Lets this release repeat or continue a task of an earlier one, which has recorded only the text of its flags. */
function withRequests(recorded: Recorded, flags: string, typed: Request): Recorded {
  const { latest } = recorded;
  if (latest === undefined || latest.request !== undefined) return recorded;
  const { progress } = latest;
  const laterRun = progress?.laterRun && requestOf(inputOf(progress.laterRun), undefined);
  const request = latest.flags === flags ? typed : laterRun;
  const upgraded = progress && { ...progress, request: progress.command === flags ? typed : undefined };
  return { ...recorded, latest: { ...latest, request, progress: upgraded } };
}

/** Each flag of a later run either has no value or may be repeated. */
function inputOf(flags: readonly (readonly [name: string, value?: string | undefined])[]): Input {
  const options: Record<string, true | string[]> = {};
  for (const [name, value] of flags) {
    const earlier = options[name];
    options[name] = value === undefined ? true : [...(Array.isArray(earlier) ? earlier : []), value];
  }
  return new Input('init', { rest: [], dashes: false, literal: 0, options });
}
