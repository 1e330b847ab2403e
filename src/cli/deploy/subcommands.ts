/** The tasks of `fencepost deploy`. Each has its help, its own flags, and the function that plans its request. */
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { readNode } from '../cert/names.js';
import { DEFAULT_SCHEDULE } from './clients.js';
import { readClient, readHostOfEach, readRebuildTerms, readSchedule } from './read.js';
import type { Request } from './request.js';

/** One task. */
export interface Subcommand {
  readonly name: string;
  readonly operands?: string;
  readonly about: string;
  /** Its flags among {@link TASK_OPTIONS}. */
  readonly flags?: readonly string[];
  readonly plan: (input: Input) => Request;
}

function repeatable(flag: string, value: string, about: string): OptionSpec {
  return { flag, value, about: `${about}; may be repeated`, repeatable: true };
}

/** The flags that only some tasks have. */
export const TASK_OPTIONS: readonly OptionSpec[] = [
  { flag: 'cluster', value: 'NAME', about: 'the name by which guards tell your clusters apart (required)' },
  repeatable(
    'node',
    'ID=HOST,…',
    "a node's id, the address at which its peers reach it, and any other names for its certificate",
  ),
  repeatable('ssh-host', 'ID=HOST', "the address or ssh alias of a node's host, if it is not the peer address"),
  repeatable('client-host', 'ID=HOST', 'the address at which clients reach a node, if it is not the peer address'),
  repeatable('add-name', 'ID=NAME', "add a name, such as a load balancer's, to a node's certificate"),
  repeatable('remove-name', 'NAME', 'remove a name from the certificates'),
  repeatable('mistyped', 'HOST', 'a wrong address that the previous command gave, and at which no node has run'),
  repeatable('client', 'NAME=PREFIX,…', 'a client, and the domain prefixes whose leases it may hold'),
  repeatable('operator', 'NAME', 'an operator, who gets a personal bearer token'),
  repeatable('reinstall', 'ID', 'also install this node again on its host, if two nodes are lost at once'),
  repeatable('without', 'ID', 'leave this node out of the new cluster'),
  { flag: 'leaked', about: 'revoke the old bearer token at once, instead of waiting for the client' },
  { flag: 'downgrade', about: 'allow this release to replace a later one' },
  {
    flag: 'every-ms',
    value: 'MS',
    about: `the time between two backups (default ${DEFAULT_SCHEDULE.everyMs / 60_000}m)`,
  },
  { flag: 'keep', value: 'N', about: `the number of backups to keep (default ${DEFAULT_SCHEDULE.keep})` },
  {
    flag: 'grant-freeze-ms',
    value: 'MS',
    about: 'grant no lease for this long, so that the old leases run out (required)',
  },
  {
    flag: 'floor',
    value: 'TOKEN',
    about: 'make all new tokens higher than TOKEN. They always exceed the Unix time in microseconds plus one day',
  },
];

const PLACES = ['ssh-host', 'client-host', 'mistyped'];
const REBUILD = ['grant-freeze-ms', 'floor', 'node', 'without', ...PLACES];

/** The tasks, in the order of the help. */
export const SUBCOMMANDS: readonly Subcommand[] = [
  {
    name: 'create',
    about: 'deploy a new cluster, with TLS, access control and the dashboard',
    flags: ['cluster', 'node', 'client', 'operator', ...PLACES],
    plan: (input) => ({
      cluster: input.text('cluster'),
      ...placed(input, input.texts('node')),
      nodesAre: 'first',
      clients: input.texts('client').map((text) => readClient(input, text)),
      operators: input.texts('operator'),
    }),
  },
  {
    name: 'add-node',
    operands: '<id=host>…',
    about: 'add nodes',
    flags: PLACES,
    plan: (input) => ({ ...placed(input, operands(input, 'the node, as ID=HOST,')), nodesAre: 'new' }),
  },
  {
    name: 'remove-node',
    operands: '<id>…',
    about: 'remove nodes, and erase their keys and data',
    plan: (input) => ({ removed: operands(input, 'the node') }),
  },
  {
    name: 'replace-host',
    operands: '<id=host>…',
    about: 'give a node another host, or another address',
    flags: [...PLACES, 'reinstall'],
    plan: (input) => ({
      ...placed(input, operands(input, 'the node, as ID=HOST,')),
      nodesAre: 'known',
      emptied: input.texts('reinstall'),
    }),
  },
  {
    name: 'reinstall',
    operands: '<id>…',
    about: 'install a node again on its host, with an empty data directory',
    plan: (input) => ({ emptied: operands(input, 'the node') }),
  },
  {
    name: 'set-addresses',
    about: "change how ssh and clients reach the nodes, or the names in the nodes' certificates",
    flags: ['ssh-host', 'client-host', 'add-name', 'remove-name'],
    plan: planAddresses,
  },
  {
    name: 'add-client',
    operands: '<name=prefix,…>…',
    about: 'add a client that may hold the leases under these domain prefixes, and run the outbox queues under them',
    plan: (input) => ({
      clients: operands(input, 'the client, as NAME=PREFIX,').map((text) => readClient(input, text)),
    }),
  },
  {
    name: 'add-operator',
    operands: '<name>…',
    about: 'add an operator, whose actions are logged under that name',
    plan: (input) => ({ operators: operands(input, 'the name') }),
  },
  {
    name: 'rotate-token',
    operands: '<name>…',
    about: 'give a client or an operator a new bearer token',
    flags: ['leaked'],
    plan: (input) => {
      const rotated = operands(input, 'the name');
      return { rotated, droppedTokens: input.has('leaked') ? rotated : [] };
    },
  },
  {
    name: 'drop-old-token',
    operands: '<name>…',
    about: 'after rotate-token, revoke the old bearer token',
    plan: (input) => ({ droppedTokens: operands(input, 'the name') }),
  },
  {
    name: 'revoke',
    operands: '<name>…',
    about: 'remove a client or an operator; the name backup ends the scheduled backups',
    plan: (input) => ({ revoked: operands(input, 'the name') }),
  },
  { name: 'renew', about: "renew the nodes' certificates, without a restart", plan: () => ({ renews: true }) },
  {
    name: 'sync',
    about: 'install edited roles, or bring a host up to date that was down; no node restarts',
    plan: () => ({ syncs: true }),
  },
  {
    name: 'apply',
    about: 'install edited settings, and restart one node at a time',
    plan: () => ({ task: { type: 'apply' } }),
  },
  {
    name: 'upgrade',
    about: 'install the release of this command, and restart one node at a time',
    flags: ['downgrade'],
    plan: (input) => ({ task: { type: 'upgrade', ...(input.has('downgrade') && { mayDowngrade: true }) } }),
  },
  {
    name: 'rotate-ca',
    about: 'replace the certificate authorities (CAs); the first stage trusts new ones beside the old',
    plan: () => ({ task: { type: 'rotate-ca' } }),
  },
  {
    name: 'switch-ca',
    about: 'after rotate-ca, issue the certificates from the new CAs',
    plan: () => ({ task: { type: 'switch-ca' } }),
  },
  {
    name: 'drop-old-ca',
    about: 'after switch-ca, stop trusting the old CAs',
    plan: () => ({ task: { type: 'drop-old-ca' } }),
  },
  {
    name: 'schedule-backups',
    operands: '<host>',
    about: 'save backups regularly on this host',
    flags: ['every-ms', 'keep'],
    plan: (input) => ({ backup: { host: input.operand('the host'), ...readSchedule(input, 'every-ms', 'keep') } }),
  },
  {
    name: 'restore',
    operands: '<file>',
    about: 'rebuild a lost cluster from a backup',
    flags: REBUILD,
    plan: (input) =>
      rebuilt(input, { type: 'restore', file: input.operand('the file'), ...readRebuildTerms(input, 0) }),
  },
  {
    name: 'recover',
    operands: '<id>',
    about: 'rebuild a lost cluster from the data of one surviving node',
    flags: REBUILD,
    plan: (input) =>
      rebuilt(input, { type: 'recover', survivor: input.operand('the surviving node'), ...readRebuildTerms(input, 0) }),
  },
  {
    name: 'bootstrap',
    about: 'rebuild a lost cluster without any data',
    flags: REBUILD,
    plan: (input) => rebuilt(input, { type: 'bootstrap', ...readRebuildTerms(input, 1) }),
  },
  {
    name: 'move',
    operands: '<id=host>…',
    about: 'stop the cluster, and move it with its data to new machines',
    flags: PLACES,
    plan: (input) => ({ ...placed(input, operands(input, 'a node, as ID=HOST,')), task: { type: 'move' } }),
  },
  {
    name: 'readdress',
    operands: '<id=host>…',
    about: 'stop the cluster, and give it new addresses on the same machines',
    flags: PLACES,
    plan: (input) => ({ ...placed(input, operands(input, 'a node, as ID=HOST,')), task: { type: 'readdress' } }),
  },
  {
    name: 'mark-started',
    about: 'the last printed step of create: record that the cluster runs, so that create is rejected',
    plan: () => ({ started: true }),
  },
  {
    name: 'destroy',
    about: 'remove the cluster and its data from the hosts',
    plan: () => ({ task: { type: 'destroy' } }),
  },
];

function planAddresses(input: Input): Request {
  if (!['ssh-host', 'client-host', 'add-name', 'remove-name'].some((flag) => input.has(flag)))
    input.addProblem('nothing is to change: give --ssh-host, --client-host, --add-name or --remove-name');
  return {
    ...placed(input, []),
    addedNames: input.texts('add-name').map((text) => readNode(input, text)),
    droppedNames: input.texts('remove-name'),
  };
}

/** Returns the nodes of `texts`, and their other addresses. */
function placed(input: Input, texts: readonly string[]): Request {
  return {
    nodes: texts.map((text) => readNode(input, text)),
    sshHosts: readHostOfEach(input, 'ssh-host'),
    clientHosts: readHostOfEach(input, 'client-host'),
    droppedNames: input.texts('mistyped'),
  };
}

function rebuilt(input: Input, task: Request['task']): Request {
  return { ...placed(input, input.texts('node')), removed: input.texts('without'), task };
}

/** Returns all operands, of which there must be one. */
function operands(input: Input, what: string): string[] {
  const first = input.optionalOperand();
  if (first === undefined) input.addProblem(`${what} is missing`);
  const all: string[] = [];
  for (let next = first; next !== undefined; next = input.optionalOperand()) all.push(next);
  return all;
}
