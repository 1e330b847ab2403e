/** Runs one request in the locked directory of a deployment. */
import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../server/config/usage-error.js';
import { Changes } from '../cert/changes.js';
import { EXIT, type Io } from '../io.js';
import { readDeployment } from './deployment.js';
import { fillFolders } from './folders.js';
import type { Problems } from './request.js';
import { readRun } from './run.js';
import { carryOut } from './ssh/carry-out.js';
import { Remote } from './ssh/remote.js';
import { logSteps, warningsOf } from './steps/report.js';
import { pathIn } from './steps/text.js';
import type { Caller } from './caller.js';

/** Returns the exit code. Throws a usage error with the problems of the request and of the directory. */
export async function runTask(given: Caller, problems: Problems, io: Io): Promise<number> {
  const { dir, way } = given;
  const work = async (changes: Changes): Promise<number> => {
    const user = given.user ?? readDeployment(changes)?.sshUser;
    const caller = { ...given, user };
    if (way === 'printed') return printSteps(caller, problems, io, changes);
    const remote = new Remote(io, user);
    try {
      return await carryOut(problems, { io, changes, path: pathIn(dir), caller, remote });
    } finally {
      remote.close();
    }
  };
  const onLocked = (notice: string): void => {
    // After the wait, a second command would do the task again, and a second rebuild would drop the new leases.
    if (way !== 'printed')
      throw new Error('another task is using it: wait for its end. If there is none, delete .fencepost-lock there');
    io.err(notice);
  };
  try {
    return await Changes.apply(resolve(io.folder, dir), work, onLocked);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(`The directory ${dir} cannot be used`, [errorMessage(error)]);
  }
}

async function printSteps(caller: Caller, problems: Problems, io: Io, changes: Changes): Promise<number> {
  const run = await readRun(caller, problems, { changes, cwd: io.folder });
  await fillFolders(problems, changes, run);
  const steps = logSteps(changes, caller, run);
  changes.commit();
  io.out(steps);
  for (const warning of warningsOf(changes, run.plan)) io.err(`warning: ${warning}`);
  return EXIT.ok;
}
