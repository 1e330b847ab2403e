/** The flags of `init`. */
import type { OptionSpec } from '../arguments/command.js';
import { DEFAULT_SCHEDULE } from './clients.js';
import { DEFAULT_CLUSTER } from './plan.js';

function repeatable(flag: string, value: string, about: string): OptionSpec {
  return { flag, value, about: `${about}; may be repeated`, repeatable: true };
}

/** The flags that say who carries out the steps. A task can begin with them and be repeated without them. */
export const SSH_OPTIONS: readonly OptionSpec[] = [
  { flag: 'ssh', about: 'carry out the steps on the hosts through ssh, instead of printing them' },
  {
    flag: 'ssh-user',
    value: 'NAME',
    about: 'with --ssh: log in as this user, who is root or may use sudo without a password (default: as ssh chooses)',
  },
  { flag: 'yes', about: 'with --ssh: do not ask before stopping a node' },
];

/** The flags that describe the task. */
export const TASK_OPTIONS: readonly OptionSpec[] = [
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
    'after --rotate, revoke the old bearer tokens of NAME; after --switch-ca, give "ca" as NAME to stop trusting the old CAs; give a mistyped address as NAME to forget it',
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
];
