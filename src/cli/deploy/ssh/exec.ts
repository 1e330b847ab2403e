/** `fencepost deploy exec`, for an operator whose machine reaches the hosts only through ssh. */
import { resolve } from 'node:path';
import { errorMessage } from '../../../base/error-message.js';
import { UsageError } from '../../../server/config/usage-error.js';
import { Changes } from '../../cert/changes.js';
import type { Io } from '../../io.js';
import { printable } from '../../output/printable.js';
import { readDeployment, type Recorded } from '../deployment.js';
import type { Problems } from '../request.js';
import { deployLine } from '../steps/shell.js';
import type { Command } from '../steps/step.js';
import { pathIn } from '../steps/text.js';
import { callFromHost, operatorProblem } from './cluster.js';
import { Remote } from './remote.js';

interface Order {
  readonly dir: string;
  readonly user: string | undefined;
  readonly command: Command;
}

/** Returns the exit code of the command. It takes no lock, so that it also works during a task. */
export async function execOnHost(problems: Problems, io: Io, { dir, user, command }: Order): Promise<number> {
  if (command.length === 0) problems.addProblem('the command is missing: give it after --, as in -- health');
  problems.finish();
  const changes = Changes.forReading(resolve(io.folder, dir));
  const deployment = requiredDeployment(changes, dir);
  const problem = operatorProblem({ io, changes, deployment });
  if (problem !== undefined) throw new UsageError(`The directory ${dir} cannot be used`, [problem]);
  const remote = new Remote(io, user ?? deployment.sshUser);
  const lines: string[] = [];
  const output = {
    out: (line: string): void => {
      io.out(printable(line));
    },
    err: (line: string): void => {
      lines.push(line);
      io.err(printable(line));
    },
  };
  try {
    const code = await callFromHost({ io, changes, remote, deployment }, new Map())(command, output, savedBy(command));
    if (lines.some((line) => line.includes('UNAUTHENTICATED')))
      io.err(
        `A node that was down during a task may not know this bearer token. Run: ${deployLine(pathIn(dir), 'sync')}`,
      );
    return code;
  } finally {
    remote.close();
  }
}

/** A backup must not stay on a node's host. A path, or a series with `--keep`, can only mean a place there. */
function savedBy([group, action, file = '', ...flags]: Command): string | undefined {
  const isSave = group === 'snapshot' && action === 'save' && !flags.some((flag) => flag.startsWith('--keep'));
  return isSave && /^[^-/][^/]*$/.test(file) ? file : undefined;
}

function requiredDeployment(changes: Changes, dir: string): Recorded {
  try {
    const recorded = readDeployment(changes);
    if (recorded === undefined) throw new Error('it has no deployment: check --dir');
    return recorded;
  } catch (error) {
    throw new UsageError(`The directory ${dir} cannot be used`, [errorMessage(error)]);
  }
}
