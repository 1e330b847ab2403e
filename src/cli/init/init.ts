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
      "a node's id and host, followed by any other names for its certificate, such as a load balancer's",
    ),
    repeatable('client', 'NAME=PREFIX,…', 'a client, and the domain prefixes whose leases it may hold'),
    repeatable('operator', 'NAME', 'an operator, who gets a personal bearer token'),
    {
      flag: 'cluster',
      value: 'NAME',
      about: `the name by which guards tell your clusters apart (default ${DEFAULT_CLUSTER})`,
    },
    {
      flag: 'started',
      about:
        'record that the cluster has started, so that nodes with empty data directories never bootstrap a second cluster',
    },
    repeatable(
      'replace',
      'ID',
      'replace the lost data directory of a node with an empty one, which the cluster then fills',
    ),
    repeatable('remove', 'ID', 'remove a node'),
    { flag: 'upgrade', about: 'upgrade the nodes, one at a time, to the version of this command' },
    repeatable(
      'rotate',
      'NAME',
      'give a client or an operator a new bearer token; the old one works until you run --drop-old',
    ),
    repeatable('revoke', 'NAME', 'remove a client or an operator'),
    { flag: 'rotate-ca', about: 'create new certificate authorities (CAs), and trust them beside the old ones' },
    { flag: 'switch-ca', about: 'after --rotate-ca, issue the certificates from the new CAs' },
    repeatable(
      'drop-old',
      'NAME',
      'after --rotate, revoke the old bearer tokens of NAME; after --switch-ca, give "ca" as NAME to stop trusting the old CAs',
    ),
    { flag: 'backup', value: 'HOST', about: 'schedule backups on this host' },
    {
      flag: 'backup-every-ms',
      value: 'MS',
      about: `the time between two backups (default ${DEFAULT_SCHEDULE.everyMs / 60_000}m)`,
    },
    { flag: 'backup-keep', value: 'N', about: `the number of backups to keep (default ${DEFAULT_SCHEDULE.keep})` },
    { flag: 'restore', value: 'FILE', about: 'rebuild the cluster from a backup' },
    { flag: 'recover', value: 'ID', about: 'rebuild the cluster from the data of one surviving node' },
    { flag: 'bootstrap', about: 'rebuild the cluster without any data' },
    {
      flag: 'grant-freeze-ms',
      value: 'MS',
      about: 'with --restore, --recover or --bootstrap: grant no lease for this long, so that the old leases run out',
    },
    {
      flag: 'floor',
      value: 'TOKEN',
      about:
        'with --restore, --recover or --bootstrap: make all new tokens higher than TOKEN. Even without this flag, the new tokens exceed the current Unix time in microseconds plus one day',
    },
    { flag: 'move', about: 'move the whole cluster with its data to the machines in --node' },
    {
      flag: 'readdress',
      about: 'give the nodes the new addresses in --node, when the machines and their data stay the same',
    },
  ],
  notes: `Writes a folder for each node, for each client and for an operator named ${ADMIN}. The cluster has TLS, access control
and the dashboard turned on. The command changes only the files under --dir, and connects to no host. It prints the
steps that you then run to apply the change.

Run init again with the same --dir to add nodes and clients, or for a task such as --upgrade. A run that adds
nothing and has no task renews the certificates. If you repeat the latest command, it prints its steps again. A repeated
renewal, --rotate or rebuild also takes effect again, with new certificates, a new bearer token or a higher token floor.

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
