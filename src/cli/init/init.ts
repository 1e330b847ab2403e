import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../config/usage-error.js';
import type { CommandSpec, OptionSpec } from '../arguments/command.js';
import { Changes } from '../cert/changes.js';
import { readDirectory } from '../cert/names.js';
import { EXIT } from '../io.js';
import { DEFAULT_SCHEDULE } from './clients.js';
import { ADMIN } from './deployment.js';
import { fillFolders } from './folders.js';
import { DEFAULT_CLUSTER, readPlan } from './plan.js';
import { readRun } from './run.js';
import { remainingSteps, STEPS_LOG } from './steps/steps.js';

function repeatable(flag: string, value: string, about: string): OptionSpec {
  return { flag, value, about: `${about}; may be repeated`, repeatable: true };
}

/** `fencepost init`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'dir', value: 'FOLDER', about: 'output directory (required)' },
    repeatable(
      'node',
      'ID=HOST,…',
      "a node and its host, then other names for its certificate, such as a load balancer's",
    ),
    repeatable('client', 'NAME=PREFIX,…', 'a client, and the domain prefixes whose leases it may hold'),
    repeatable('operator', 'NAME', 'an operator with a token of their own'),
    {
      flag: 'cluster',
      value: 'NAME',
      about: `the name by which guards tell your clusters apart (default ${DEFAULT_CLUSTER})`,
    },
    { flag: 'started', about: 'record that the cluster runs, so that empty nodes never start another by themselves' },
    repeatable('replace', 'ID', 'give a node that has lost its data an empty directory'),
    repeatable('remove', 'ID', 'remove a node'),
    { flag: 'upgrade', about: 'install this version on one node after another' },
    repeatable('rotate', 'NAME', 'give a client or an operator a new token; the old one works until --drop-old'),
    repeatable('revoke', 'NAME', 'remove a client or an operator'),
    { flag: 'rotate-ca', about: 'create new CAs, and trust them beside the old ones' },
    { flag: 'switch-ca', about: 'after --rotate-ca, issue the certificates from the new CAs' },
    repeatable('drop-old', 'NAME', 'end the old tokens after --rotate, or with the name ca the old CAs'),
    { flag: 'backup', value: 'HOST', about: 'schedule backups on this host' },
    {
      flag: 'backup-every-ms',
      value: 'MS',
      about: `the time between two backups (default ${DEFAULT_SCHEDULE.everyMs})`,
    },
    { flag: 'backup-keep', value: 'N', about: `the number of backups to keep (default ${DEFAULT_SCHEDULE.keep})` },
    { flag: 'restore', value: 'FILE', about: 'rebuild the cluster from a backup' },
    { flag: 'recover', value: 'ID', about: 'rebuild the cluster from the data of one surviving node' },
    { flag: 'bootstrap', about: 'rebuild the cluster without any data' },
    {
      flag: 'grant-freeze-ms',
      value: 'MS',
      about: 'a rebuilt cluster grants nothing for this long, while old holders stop',
    },
    {
      flag: 'floor',
      value: 'TOKEN',
      about: 'a rebuilt cluster starts above this token, and above the time of tomorrow',
    },
    { flag: 'move', about: 'move the whole cluster with its data to the machines in --node' },
    { flag: 'readdress', about: 'keep the machines and their data, whose new addresses are in --node' },
  ],
  notes: `Writes a folder for each node, for each client and for the operator ${ADMIN}, and prints the remaining steps. TLS, roles
and the dashboard are on. A later run adds the given nodes and clients, or does the given task. A run that does neither
renews the certificates. A repeat of the latest command prints its steps again. The command changes only the directory,
and connects to no host.

See docs/operations/deploy.md.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error, or the directory cannot be used.',
  async run(input, io) {
    const dir = readDirectory(input);
    if (dir === '') {
      await readPlan(input, undefined);
      input.finish();
    }
    const { plan, steps, warnings } = await Changes.apply(
      resolve(io.folder, dir),
      async (changes) => {
        const run = await readRun(input, spec.options, changes, io.folder);
        await fillFolders(input, changes, run);
        const text = remainingSteps(changes, dir, run);
        changes.write(STEPS_LOG, `${changes.read(STEPS_LOG) ?? ''}# ${new Date().toISOString()}\n\n${text}\n\n`);
        return { plan: run.plan, steps: text, warnings: changes.warnings };
      },
      (text) => {
        io.err(text);
      },
    ).catch((error: unknown) => {
      throw error instanceof UsageError
        ? error
        : new UsageError(`fencepost init cannot use ${dir}`, [errorMessage(error)]);
    });
    const { nodes } = plan.after;
    if (nodes.length < 3 || nodes.some(({ portOffset }) => portOffset > 0))
      warnings.push('the loss of one host can stop this cluster; in production, give three or five nodes a host each');
    io.out(steps);
    for (const warning of warnings) io.err(`warning: ${warning}`);
    return EXIT.ok;
  },
};
