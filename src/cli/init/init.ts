import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../node/config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import { Changes } from '../cert/changes.js';
import { readDirectory } from '../cert/names.js';
import { EXIT } from '../io.js';
import { ADMIN, readDeployment } from './deployment.js';
import { fillFolders } from './folders.js';
import { DEFAULT_CLUSTER, readPlan } from './plan.js';
import { remainingSteps } from './steps.js';

/** `fencepost init`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'dir', value: 'FOLDER', about: 'output directory (required)' },
    {
      flag: 'node',
      value: 'ID=HOST,…',
      about: "a node and its host, then other names for its certificate, such as a load balancer's; may be repeated",
      repeatable: true,
    },
    {
      flag: 'client',
      value: 'NAME=PREFIX,…',
      about: 'a client, and the domain prefixes whose leases it may hold; may be repeated',
      repeatable: true,
    },
    {
      flag: 'cluster',
      value: 'NAME',
      about: `the name by which guards tell your clusters apart (default ${DEFAULT_CLUSTER})`,
    },
  ],
  notes: `Writes a folder for each node, for each client and for the operator ${ADMIN}, and prints the remaining steps. TLS, roles
and the dashboard are on. A later run adds the given nodes and clients. A run that adds nothing renews the certificates.
No run replaces a CA, a token or an edit.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error, or the directory cannot be used.',
  async run(input, io) {
    const dir = readDirectory(input);
    if (dir === '') {
      readPlan(input, undefined);
      input.finish();
    }
    const { plan, warnings } = await Changes.apply(resolve(io.folder, dir), async (changes) => {
      const planned = readPlan(input, readDeployment(changes));
      await fillFolders(input, changes, planned);
      return { plan: planned, warnings: changes.warnings };
    }).catch((error: unknown) => {
      throw error instanceof UsageError
        ? error
        : new UsageError(`fencepost init cannot use ${dir}`, [errorMessage(error)]);
    });
    const { nodes } = plan.after;
    if (nodes.length < 3 || nodes.some(({ portOffset }) => portOffset > 0))
      warnings.push('the loss of one host can stop this cluster; in production, give three or five nodes a host each');
    io.out(remainingSteps(dir, plan));
    for (const warning of warnings) io.err(`warning: ${warning}`);
    return EXIT.ok;
  },
};
