import { resolve } from 'node:path';
import { recoverMember } from '../../server/backup/survivor.js';
import { copyHistory } from '../../server/history/copy.js';
import type { CommandSpec } from '../arguments/command.js';
import { JSON_OPTION } from '../connection/options.js';
import { backupPath, isWithin, readRestoreOptions, required, RESTORE_OPTIONS } from './options.js';
import { printOutcome, restoredView, withHistory } from './views.js';

/** `fencepost recover`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    {
      flag: 'from',
      value: 'DIR',
      about: 'the data directory of the surviving member, which must be stopped (required)',
    },
    { flag: 'save', value: 'FILE', about: 'the new backup file to write, for the other members (required)' },
    ...RESTORE_OPTIONS,
    JSON_OPTION,
  ],
  notes: `Use this command only if a majority of the members have lost their disks for good. The command saves the surviving
member's data as a backup, and restores that backup as "fencepost snapshot restore" does. All leases and waiters are
dropped. The data in --from is kept, and its lease history is copied into --data-dir.

Then restore the same file on every other member. Start all members with --form, which lets them bootstrap a
cluster.

See docs/operations/recovery.md.`,
  exitCodes:
    'Exit codes: 0 success; 1 a directory or the file was rejected, or cannot be read or written; 2 usage error.',
  async run(input, io) {
    const survivor = resolve(io.folder, required(input, 'from', "give the surviving member's data directory"));
    const file = backupPath(required(input, 'save', 'give the name of the backup file to write'), input, io);
    const options = readRestoreOptions(input, io);
    if (input.problems.length === 0) {
      if (await isWithin(survivor, options.dataDir))
        input.addProblem("--data-dir must be outside --from: move the survivor's directory aside first");
      if ((await isWithin(options.dataDir, file)) || (await isWithin(survivor, file)))
        input.addProblem('--save must be outside both data directories');
    }
    input.finish();
    return await printOutcome(io, input.has('json'), 'recover', async () => {
      const view = restoredView(file, options.dataDir, await recoverMember(survivor, file, options));
      return withHistory(view, await copyHistory(survivor, options.dataDir, 'recover'));
    });
  },
};
