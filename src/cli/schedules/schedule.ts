import { MAX_NOTE_BYTES } from '../../base/limits.js';
import type { CommandSpec, OptionSpec, SubcommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { print, printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { RUN_EXIT } from '../run/job.js';
import { applyChange, type Change } from './change.js';
import { readSchedule, readSchedules } from './read.js';
import { RUN_OPTIONS, runReplica } from './run.js';
import { listLines, NO_SCHEDULE, scheduleJson, scheduleRows } from './views.js';

const NAMES = ['run', 'list', 'show', 'trigger', 'skip', 'delete'] as const;
type Name = (typeof NAMES)[number];

const OPERATOR_OPTIONS: readonly OptionSpec[] = [
  { flag: 'all', about: 'with skip: give up all runs that are due' },
  { flag: 'yes', about: 'with trigger or skip: confirm that you mean a run that is not due yet' },
  {
    flag: 'note',
    value: 'TEXT',
    about: `with skip and delete: the reason, for the audit log (required, 1–${MAX_NOTE_BYTES} bytes)`,
  },
  { flag: 'encode', about: 'accept any text as the domain, and encode it as a valid domain name' },
];

/** The subcommands that take each flag. A flag that is not listed applies to all. */
const OWNERS: Readonly<Record<string, readonly Name[]>> = {
  ...Object.fromEntries(RUN_OPTIONS.map(({ flag }) => [flag, ['run'] as const])),
  all: ['skip'],
  yes: ['trigger', 'skip'],
  note: ['skip', 'delete'],
  encode: NAMES.filter((name) => name !== 'list'),
  json: NAMES.filter((name) => name !== 'run'),
};

function subcommand(name: Name, operands: string, about: string): SubcommandSpec {
  return { name, operands, about, takes: (flag) => OWNERS[flag]?.includes(name) ?? true };
}

/** `fencepost schedule run`, `list`, `show`, `trigger`, `skip` and `delete`. */
export const spec: CommandSpec = {
  operands: 'run <domain> -- <program> [argument…] | list [prefix] | show|trigger|skip|delete <domain>',
  subcommands: [
    subcommand(
      'run',
      '<domain> -- <program> [argument…]',
      'stay running, and start the program for each run that this replica is granted. Exit code 0 completes the run.',
    ),
    subcommand('list', '[prefix]', 'list the schedules, with problems first. --json prints one line for each.'),
    subcommand('show', '<domain>', 'show whether the job has run, and if not, why.'),
    subcommand(
      'trigger',
      '<domain>',
      'start the oldest unfinished run now. If no run is due, --yes starts the next run early, and it is not repeated at its due time.',
    ),
    subcommand('skip', '<domain>', 'give up the oldest unfinished run.'),
    subcommand('delete', '<domain>', 'delete a schedule whose replicas have stopped, with its unfinished runs.'),
  ],
  options: [...RUN_OPTIONS, ...OPERATOR_OPTIONS, ...CLUSTER_OPTIONS],
  notes: `A schedule grants its domain when a run is due, and again after each failure, until that run has succeeded. Start the
same replica on several hosts, and one of them does each run. See docs/guides/schedules.md.

  fencepost schedule run jobs/settle --cron '0 0 * * *' --time-zone Europe/Berlin -- ./settle.sh

The program is supervised as under fencepost run, and gets the same variables. FENCEPOST_DUE_AT has the run's due time
in ISO 8601 and UTC, which is the same in every attempt. FENCEPOST_ATTEMPT counts the attempts from 1.

At SIGTERM or SIGINT, the replica leaves the queue, lets a running program finish, and exits. A second signal stops
the program with --signal and then SIGKILL, and the run is repeated. The program has its own process group, so Ctrl-C
does not reach it.`,
  exitCodes: `Exit codes: 0 success; 1 the domain has no schedule, or the change was not made; 2 usage error;
3 the cluster was unreachable or returned an error.
With run: ${EXIT.ok} ended by a signal; ${EXIT.usage} usage error or invalid schedule; ${RUN_EXIT.notGranted} the domain is a semaphore;
${RUN_EXIT.failed} the cluster rejected the replica, or a check of --fence failed; ${RUN_EXIT.notExecutable} the program cannot be executed;
${RUN_EXIT.notFound} the program was not found; ${RUN_EXIT.signalled}+N a second signal N stopped the program.`,
  async run(input, io) {
    const name = input.typedOperands.length === 0 ? 'list' : input.subcommand(NAMES, OWNERS);
    switch (name) {
      case 'run':
        return await runReplica(input, io);
      case 'show':
        return await show(input, io);
      case 'trigger':
      case 'skip':
      case 'delete': {
        const change = readChange(input, name);
        return await runOnCluster(input, io, (cluster) => applyChange(cluster, change, io, input.has('json')));
      }
      // An unknown subcommand is a problem of the input, which `list` reports.
      case undefined:
      case 'list':
        return await list(input, io);
    }
  },
};

function readChange(input: Input, name: 'trigger' | 'skip' | 'delete'): Change {
  return {
    domain: input.domain(),
    action: name === 'skip' && input.has('all') ? 'skip_all' : name,
    note: name === 'trigger' ? '' : input.note(),
    isConfirmed: input.has('yes'),
  };
}

function list(input: Input, io: Io): Promise<number> {
  const prefix = input.optionalOperand() ?? '';
  return runOnCluster(input, io, async (cluster) => {
    const schedules = await readSchedules(cluster, prefix);
    if (input.has('json')) await printLines(io, schedules.map(scheduleJson).map(printableJson));
    else if (schedules.length > 0) await printLines(io, listLines(schedules, io.colour));
    else io.out('No schedule matches. The first replica that starts creates its schedule.');
    return EXIT.ok;
  });
}

function show(input: Input, io: Io): Promise<number> {
  const domain = input.domain();
  return runOnCluster(input, io, async (cluster) => {
    const schedule = await readSchedule(cluster, domain);
    if (schedule !== undefined) {
      print(io, input.has('json'), scheduleJson(schedule), scheduleRows(schedule));
      return EXIT.ok;
    }
    print(io, input.has('json'), { outcome: 'not_found', domain }, [
      ['domain', domain],
      ['result', { text: NO_SCHEDULE, tone: 'bad' }],
    ]);
    return EXIT.no;
  });
}
