/** The `fencepost` program: its commands, its help and its error handling. */
import { fileURLToPath } from 'node:url';
import { Command, CommanderError, Option } from 'commander';
import { FencepostError } from '../client/errors.js';
import { ResourceError } from './admin/resource-error.js';
import { UsageError } from '../server/config/usage-error.js';
import { ownVersion } from '../server/node/version.js';
import { type CommandSpec, type OptionSpec, withDurationFlags } from './arguments/command.js';
import { type Completable, completionSpec } from './arguments/completion.js';
import { Input } from './arguments/input.js';
import { withAttachedValues, withCommandFirst, withDashes } from './arguments/normalise.js';
import { EXIT, type Io } from './io.js';
import { printFailure } from './output/failure.js';
import { printableJson } from './output/printable.js';
import { secretHider } from './output/secrets.js';

/** A command. Its module is loaded on demand, so that `status`, for example, does not load a database. */
interface Entry {
  readonly name: string;
  readonly about: string;
  load(): Promise<{ readonly spec: CommandSpec }>;
}

/** The commands under the headings of `--help`. */
const COMMANDS_BY_TASK: Readonly<Record<string, readonly Entry[]>> = {
  'Develop and test': [
    { name: 'dev', about: 'run a local cluster for development', load: () => import('./dev/dev.js') },
    { name: 'drill', about: 'test a worker with pauses, kills and partitions', load: () => import('./drill/drill.js') },
  ],
  'Use leases': [
    { name: 'run', about: 'run a command while holding a lease', load: () => import('./run/run.js') },
    { name: 'lock', about: 'wait for a lease, then hold it or run a command', load: () => import('./run/lock.js') },
    { name: 'elect', about: 'elect a leader among your processes, or show it', load: () => import('./run/elect.js') },
    {
      name: 'schedule',
      about: 'run a program on a schedule; show, start or skip runs',
      load: () => import('./schedules/schedule.js'),
    },
    { name: 'acquire', about: 'acquire a lease and its fencing token', load: () => import('./leases/acquire.js') },
    { name: 'renew', about: 'renew a lease', load: () => import('./leases/renew.js') },
    { name: 'release', about: 'release a lease that you hold', load: () => import('./leases/release.js') },
    { name: 'verify', about: 'check whether a token is current', load: () => import('./leases/verify.js') },
  ],
  'Inspect leases': [
    { name: 'get', about: "show a domain's holder and waiters", load: () => import('./leases/get.js') },
    { name: 'list', about: 'list the domains that are in use', load: () => import('./leases/list.js') },
    { name: 'history', about: 'show who held a domain, and when', load: () => import('./leases/history.js') },
    { name: 'watch', about: 'print lease changes as they happen', load: () => import('./leases/watch.js') },
    { name: 'group', about: "show how a group's workers divide their work", load: () => import('./leases/group.js') },
  ],
  'Manage leases and fences': [
    {
      name: 'force-release',
      about: "end another holder's lease",
      load: () => import('./leases/force-release.js'),
    },
    {
      name: 'end-cool-down',
      about: 'end the delay before a domain is granted again',
      load: () => import('./leases/end-cool-down.js'),
    },
    {
      name: 'semaphore',
      about: 'list, grow, shrink or delete semaphores',
      load: () => import('./leases/semaphore.js'),
    },
    {
      name: 'fence',
      about: "install, inspect or repair a resource's fences",
      load: () => import('./fence/fence.js'),
    },
    {
      name: 'outbox',
      about: 'send the messages that transactions have queued',
      load: () => import('./outbox/outbox.js'),
    },
  ],
  'Set up a cluster': [
    {
      name: 'deploy',
      about: 'deploy a secure cluster through ssh, or change it',
      load: () => import('./deploy/deploy.js'),
    },
    { name: 'cert', about: 'create or renew TLS certificates', load: () => import('./cert/cert.js') },
    {
      name: 'token',
      about: 'create a bearer token, which authenticates a caller',
      load: () => import('./node/token.js'),
    },
    { name: 'config', about: "check a node's configuration", load: () => import('./node/config.js') },
    { name: 'start', about: 'run one node', load: () => import('./node/start.js') },
    {
      name: 'allow-bootstrap',
      about: 'let a service or container start a new cluster',
      load: () => import('./node/allow-bootstrap.js'),
    },
  ],
  'Operate a cluster': [
    { name: 'status', about: 'show the leader, members and alarms', load: () => import('./cluster/status.js') },
    { name: 'health', about: 'fail if a member is down or has an alarm', load: () => import('./cluster/health.js') },
    {
      name: 'member',
      about: 'list, add, promote, remove, replace or move members',
      load: () => import('./cluster/member.js'),
    },
    {
      name: 'transfer-leadership',
      about: 'transfer leadership to another node',
      load: () => import('./cluster/transfer-leadership.js'),
    },
    {
      name: 'limits',
      about: 'show or set the cluster-wide limits',
      load: () => import('./cluster/limits.js'),
    },
    {
      name: 'update-pods',
      about: 'in Kubernetes: update the members one at a time',
      load: () => import('./kubernetes/update-pods.js'),
    },
  ],
  'Back up and recover': [
    { name: 'snapshot', about: 'save, inspect or restore a backup', load: () => import('./backup/snapshot.js') },
    {
      name: 'recover',
      about: 'rebuild a cluster from one surviving member',
      load: () => import('./backup/recover.js'),
    },
    { name: 'move', about: 'give a stopped cluster new peer addresses', load: () => import('./backup/move.js') },
  ],
  Other: [
    {
      name: 'completion',
      about: 'print a completion script for bash, zsh or fish',
      load: () => Promise.resolve({ spec: completionSpec(listWords) }),
    },
    { name: 'version', about: 'print the version and the commit', load: () => import('./version.js') },
  ],
};

/** All commands, in the order of `--help`. */
export const COMMANDS = Object.entries(COMMANDS_BY_TASK).flatMap(([task, entries]) =>
  entries.map((entry) => ({ ...entry, task })),
);

const ENCODE_OPTION: OptionSpec = {
  flag: 'encode',
  about: 'accept any text as the domain, and encode it as a valid domain name',
};

const DURATION_NOTE = 'A DURATION has a unit, as in 500ms, 30s, 1h30m or 7d.';

const MANUAL_NOTE = `The manual, whose pages messages name as docs/…, is in ${fileURLToPath(new URL('../../docs', import.meta.url))}`;

const EXIT_CODES = `Exit codes: 0 success; 1 a negative result, such as a denied lease or an unhealthy cluster; 2 usage or configuration
error (one message lists all problems); 3 the cluster was unreachable or returned an error.`;

/** Runs a command line and returns its exit code. `args` excludes `node` and the script. Prints expected errors. */
export async function runProgram(typed: readonly string[], given: Io): Promise<number> {
  const args = await normalised(typed);
  const hideSecrets = secretHider(args, given.environment);
  const io: Io = {
    ...given,
    hideSecrets,
    err: (text) => {
      given.err(hideSecrets(text));
    },
  };
  const json = ownArgs(args).includes('--json');
  try {
    return await parse(args, io);
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return EXIT.ok;
    if (error instanceof CommanderError || error instanceof UsageError) {
      // Commander has printed its own message.
      if (error instanceof UsageError) io.err(error.message);
      const message = hideSecrets(error.message);
      if (json) io.out(printableJson({ error: { code: 'INVALID_OPTIONS', message, outcome: 'not-done' } }));
      return EXIT.usage;
    }
    if (error instanceof FencepostError || error instanceof ResourceError) {
      return printFailure(io, json, args[0] ?? 'fencepost', error);
    }
    throw error;
  }
}

/** Returns the arguments with the command's name first, and with `--` before the command that `run` or `lock` starts. */
export async function normalised(typed: readonly string[]): Promise<readonly string[]> {
  const args = await withCommandFirst(typed, loadOptions);
  const [name] = args;
  return name === 'run' || name === 'lock' ? withDashes(args, (await loadOptions(name)) ?? []) : args;
}

async function loadOptions(word: string): Promise<readonly OptionSpec[] | undefined> {
  const loaded = await COMMANDS.find(({ name }) => name === word)?.load();
  return loaded && optionsOf(loaded.spec);
}

/** Returns a command's own flags, and those that follow from them or from its operands. */
function optionsOf({ options, operands }: CommandSpec): readonly OptionSpec[] {
  return [...withDurationFlags(options), ...(operands.startsWith('<domain>') ? [ENCODE_OPTION] : [])];
}

/** Loads all commands, and returns the words that a shell can complete. */
function listWords(): Promise<Completable[]> {
  return Promise.all(
    COMMANDS.map(async (entry) => {
      const { spec } = await entry.load();
      return {
        name: entry.name,
        subcommands: spec.subcommands?.map(({ name }) => name) ?? [],
        options: optionsOf(spec),
      };
    }),
  );
}

/** Returns the arguments before `--`. Those after it belong to the command that `run` starts. */
function ownArgs(args: readonly string[]): readonly string[] {
  const dashes = args.indexOf('--');
  return dashes < 0 ? args : args.slice(0, dashes);
}

async function parse(args: readonly string[], io: Io): Promise<number> {
  const wanted = args[0] === 'help' ? args[1] : args[0];
  const chosen = COMMANDS.find((entry) => entry.name === wanted);
  const program = redirect(new Command('fencepost'), io)
    .description('Leases with fencing tokens.')
    .version(ownVersion(), '-V, --version', 'print the version')
    .addHelpText(
      'after',
      `\n${EXIT_CODES}\nSome commands, such as run and start, have other exit codes.\n\nSee fencepost <command> --help for details. In scripts, add --json: the result is JSON, with tokens as strings.\nlist, watch and elect print one JSON document per line. run and drill have no --json.\n\n${MANUAL_NOTE}`,
    );
  let run: (() => Promise<number>) | undefined;
  for (const entry of COMMANDS) {
    program.commandsGroup(`${entry.task}:`);
    const command = redirect(program.command(entry.name), io).description(entry.about);
    // Only the chosen command needs its flags. The others are registered so that `--help` lists them.
    if (entry !== chosen) continue;
    const { spec } = await entry.load();
    describe(command, spec, args);
    const repeated = noteRepeatedFlags(command);
    command.action(() => {
      run = () => spec.run(inputOf(command, spec, args, [...repeated]), io);
    });
  }
  // Declared here, `help` joins the last group.
  program.helpCommand(true);
  program.parse(['node', 'fencepost', ...args]);
  return run === undefined ? EXIT.usage : await run();
}

/** Makes commander throw instead of exiting, and print through `io`. */
function redirect(command: Command, io: Io): Command {
  return command
    .exitOverride()
    .configureHelp({ optionTerm: (option) => option.flags.replace(/\[(.*)\]/, '<$1>') })
    .configureOutput({
      writeOut: (text) => {
        io.out(text.trimEnd());
      },
      writeErr: (text) => {
        io.err(text.trimEnd());
      },
    });
}

/**
 * Declares the flags so that commander accepts any input. Commander would stop at the first problem, whereas
 * {@link Input} reports them all.
 */
function describe(command: Command, whole: CommandSpec, args: readonly string[]): void {
  const spec = forHelp(whole, ownArgs(args));
  const subcommands = spec.subcommands?.map(({ name, about }) => `${name}: ${about}`).join('\n');
  const isNarrowed = spec !== whole;
  if (isNarrowed) command.description(subcommands ?? '');
  const options = optionsOf(spec);
  const units = options.some(({ value }) => value === 'DURATION') ? DURATION_NOTE : undefined;
  const notes = [isNarrowed ? undefined : subcommands, spec.notes, units]
    .filter((text) => text !== undefined)
    .join('\n\n');
  command.usage(`[flags] ${spec.operands}`.trimEnd()).allowUnknownOption().allowExcessArguments();
  for (const option of options) addOption(command, option);
  command.addHelpText('after', `${notes === '' ? '' : `\n${notes}`}\n${spec.exitCodes ?? EXIT_CODES}`);
}

/** Narrows `spec` to one subcommand, if the arguments ask for help and name one. */
function forHelp(spec: CommandSpec, args: readonly string[]): CommandSpec {
  if (args[0] !== 'help' && !args.includes('--help') && !args.includes('-h')) return spec;
  const chosen = args.flatMap((word) => spec.subcommands?.find(({ name }) => name === word) ?? []).at(0);
  if (chosen === undefined) return spec;
  const options = spec.options.filter(({ flag }) => chosen.takes?.(flag) ?? true);
  return { ...spec, operands: `${chosen.name} ${chosen.operands}`, subcommands: [chosen], options };
}

function addOption(command: Command, option: OptionSpec): void {
  const short = option.short === undefined ? '' : `-${option.short}, `;
  const flags = option.value === undefined ? `${short}--${option.flag}` : `--${option.flag} [${option.value}]`;
  const declared = new Option(flags, option.about).hideHelp(option.hidden === true);
  if (option.repeatable === true) declared.argParser((text, before: string[] | undefined) => [...(before ?? []), text]);
  command.addOption(declared);
}

/** Returns a set to which the parser will add each flag that it meets again. */
function noteRepeatedFlags(command: Command): ReadonlySet<string> {
  const [seen, repeated] = [new Set<string>(), new Set<string>()];
  for (const name of command.options.map((option) => option.name()))
    command.on(`option:${name}`, () => (seen.has(name) ? repeated : seen).add(name));
  return repeated;
}

function inputOf(command: Command, spec: CommandSpec, args: readonly string[], repeated: readonly string[]): Input {
  const dashes = ownArgs(args).length < args.length;
  const literal = dashes ? args.length - ownArgs(args).length - 1 : 0;
  // Commander keeps the `--` itself in `args` only if an unknown flag precedes it.
  const at = command.args.length - literal - 1;
  const rest = dashes && command.args[at] === '--' ? command.args.toSpliced(at, 1) : command.args;
  const values: Record<string, unknown> = {};
  for (const option of command.options) values[option.name()] = command.getOptionValue(option.attributeName());
  return new Input(
    command.name(),
    withAttachedValues({ rest, dashes, literal, options: values, repeated }, spec.options),
  );
}
