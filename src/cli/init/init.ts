import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { Changes } from '../cert/changes.js';
import { readDirectory } from '../cert/names.js';
import { EXIT, type Io } from '../io.js';
import { ADMIN } from './deployment.js';
import { fillFolders } from './folders.js';
import { SSH_OPTIONS, TASK_OPTIONS } from './options.js';
import { readPlan } from './plan.js';
import { readRun } from './run.js';
import { carryOut } from './ssh/carry-out.js';
import { Remote } from './ssh/remote.js';
import { readSshSettings } from './ssh/settings.js';
import { logSteps, warningsOf } from './steps/report.js';
import { pathIn } from './steps/steps.js';
import type { Path } from './steps/text.js';

/** `fencepost init`. */
export const spec: CommandSpec = {
  operands: '',
  options: [{ flag: 'dir', value: 'FOLDER', about: 'output directory (required)' }, ...SSH_OPTIONS, ...TASK_OPTIONS],
  notes: `Writes a folder for each node, for each client and for an operator named ${ADMIN}. The cluster has TLS, access control
and the dashboard turned on. Run init again with the same --dir to add nodes and clients, or for a task such as
--upgrade. A run that adds nothing and has no task renews the certificates.

With --ssh, the command inspects the hosts, shows its plan, and carries it out. It asks you before it stops a node.
It ends at the first failure, and continues from there when you repeat it. This machine must reach port 7101 of the
nodes. The server archive must be in the working directory, or beside the folder that was unpacked from it.

Without --ssh, the command changes only the files under --dir, connects to no host, and prints the steps that you then
run. If you repeat the latest command, it prints its steps again. Three tasks also take effect a second time when you
repeat them: a renewal issues new certificates, --rotate issues another bearer token, and a rebuild raises the token
floor.

See docs/operations/deploy.md.`,
  exitCodes: `Exit codes: 0 success; 1 you did not agree to the plan; 2 usage error, or the directory cannot be used; 3 a host or
the cluster is not ready for the task, or a step failed. Only --ssh exits with 1 or 3.`,
  async run(input, io) {
    const dir = readDirectory(input);
    const ssh = readSshSettings(input);
    if (dir === '') {
      await readPlan(input, undefined);
      input.finish();
    }
    const work = async (changes: Changes): Promise<number> => {
      if (ssh === undefined) return printSteps(input, io, changes, pathIn(dir));
      const remote = new Remote(io, ssh.user);
      try {
        return await carryOut(input, { io, changes, path: pathIn(dir), ssh, remote });
      } finally {
        remote.close();
      }
    };
    const onLocked = (notice: string): void => {
      // After the wait, a second --ssh would do the task again, and a second rebuild would drop the new leases.
      if (ssh !== undefined)
        throw new Error(
          'another run of fencepost init is using it: wait for its end. If there is none, delete .fencepost-lock there',
        );
      io.err(notice);
    };
    try {
      return await Changes.apply(resolve(io.folder, dir), work, onLocked);
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw new UsageError(`fencepost init cannot use ${dir}`, [errorMessage(error)]);
    }
  },
};

async function printSteps(input: Input, io: Io, changes: Changes, path: Path): Promise<number> {
  const run = await readRun(input, changes, io.folder);
  await fillFolders(input, changes, run);
  const steps = logSteps(changes, path, run);
  changes.commit();
  io.out(steps);
  for (const warning of warningsOf(changes, run.plan)) io.err(`warning: ${warning}`);
  return EXIT.ok;
}
