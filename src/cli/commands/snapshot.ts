import { inspectBackup, restoreBackup } from '../../node/backup/restore.js';
import { backupPath } from '../backup/file-name.js';
import { readRestoreOptions, RESTORE_OPTIONS } from '../backup/restore-options.js';
import { saveBackup } from '../backup/save.js';
import { inspectedView, printOutcome, restoredView, savedView } from '../backup/views.js';
import type { CommandSpec, OptionSpec } from '../command.js';
import { CLUSTER_OPTIONS, JSON_OPTION, readEndpoints } from '../endpoints.js';
import type { Input } from '../input.js';

const SAVE_OPTIONS: readonly OptionSpec[] = [
  { flag: 'local', about: "save the responding node's own state; needs no leader, but may be stale" },
  ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms' && flag !== JSON_OPTION.flag),
  { flag: 'timeout-ms', value: 'MS', about: 'give up on a node that sends nothing for this long (default 10000)' },
];
const OPTIONS_OF = { save: SAVE_OPTIONS, inspect: [], restore: RESTORE_OPTIONS } as const;
const ACTIONS = ['save', 'inspect', 'restore'] as const;

/** `fencepost snapshot save`, `inspect`, `restore`. */
export const spec: CommandSpec = {
  operands: 'save <file> | inspect <file> | restore <file>',
  options: [...SAVE_OPTIONS, ...RESTORE_OPTIONS, JSON_OPTION],
  subcommands: [
    {
      name: 'save',
      operands: '<file>',
      about: `save a backup of a running cluster from any of its nodes. It has every change that was acknowledged before the
  command began. An existing file is replaced only by a complete, verified backup.`,
      takes: takenBy('save'),
    },
    { name: 'inspect', operands: '<file>', about: 'verify a backup and show its contents.', takes: takenBy('inspect') },
    {
      name: 'restore',
      operands: '<file>',
      about: `prepare an empty data directory for a new incarnation of the cluster. Stop the old cluster for good, restore
  the same file on every member, and start all of them with --form. All leases and waiters are dropped.`,
      takes: takenBy('restore'),
    },
  ],
  notes: 'See docs/operations/backup.md.',
  exitCodes:
    'Exit codes: 0 success; 1 the file or the directory was rejected, or cannot be read or written; 2 usage error;\n3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const action = readAction(input);
    const file = backupPath(input.operand('the file'), input, io);
    const connection = action === 'save' ? readEndpoints(input, io) : undefined;
    const options = action === 'restore' ? readRestoreOptions(input, io) : undefined;
    input.finish('snapshot');
    return await printOutcome(io, input.has('json'), 'snapshot', async () => {
      if (connection !== undefined) return savedView(file, await saveBackup(io, file, connection, input.has('local')));
      if (options !== undefined) return restoredView(file, options.dataDir, await restoreBackup(file, options));
      return inspectedView(file, await inspectBackup(file));
    });
  },
};

function takenBy(action: (typeof ACTIONS)[number]): (flag: string) => boolean {
  return (flag) => [...OPTIONS_OF[action], JSON_OPTION].some((option) => option.flag === flag);
}

/** Reads the subcommand, and rejects the flags of the other subcommands. */
function readAction(input: Input): (typeof ACTIONS)[number] | undefined {
  const word = input.optionalOperand();
  const action = ACTIONS.find((each) => each === word);
  if (action === undefined) {
    const given = word === undefined ? '' : `, not ${JSON.stringify(word)}`;
    input.addProblem(`the subcommand must be one of ${ACTIONS.join(', ')}${given}`);
    return undefined;
  }
  for (const other of ACTIONS.filter((each) => each !== action))
    for (const { flag } of OPTIONS_OF[other])
      if (input.has(flag)) input.addProblem(`--${flag} applies only to ${other}`);
  return action;
}
