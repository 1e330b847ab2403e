import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { isNodeId } from '../../base/ids.js';
import { UsageError } from '../../node/config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { EXIT } from '../io.js';
import { VALID_DAYS } from './authority.js';
import { CA_DIRECTORY, type NodeHosts, writeCertificates } from './folder.js';

const HOST_NAME = /^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/;

/** `fencepost cert`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'dir', value: 'FOLDER', about: 'output directory (required)' },
    {
      flag: 'node',
      value: 'ID=HOST,…',
      about: 'a node, and the host names and IP addresses that clients use to reach it; may be repeated',
      repeatable: true,
    },
    { flag: 'client', value: 'NAME', about: 'a client, whose principal is CN=NAME; may be repeated', repeatable: true },
  ],
  notes: `Creates two CAs in FOLDER/${CA_DIRECTORY}, one for the client port and one for the peer port, and a directory for each node
and client. A later run keeps the CAs and issues new certificates for the given names. Certificates are valid for
${VALID_DAYS} days. Keys are readable only by their owner.

For development only: the CA keys are stored unencrypted, and certificates cannot be revoked.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error, or the directory cannot be used.',
  async run(input, io) {
    const dir = input.text('dir') ?? '';
    if (!input.has('dir') || input.value('dir') === '') input.addProblem('--dir is missing: give the output directory');
    const nodes = input.texts('node').map((text) => readNode(input, text));
    const clients = input.texts('client');
    checkNames(input, [...nodes.map(({ name }) => name), ...clients]);
    input.finish();
    try {
      await writeCertificates(resolve(io.folder, dir), nodes, clients);
    } catch (error) {
      throw new UsageError(`fencepost cert cannot use ${dir}`, [(error as Error).message]);
    }
    const flags = (name: string, prefix: string, ca: string, own: string): string =>
      `  --${prefix}ca-file ${join(dir, name, ca)}.pem --${prefix}cert-file ${join(dir, name, own)}.pem --${prefix}key-file ${join(dir, name, own)}-key.pem`;
    for (const { name } of nodes)
      io.out(`node ${name}\n${flags(name, 'client-', 'ca', 'server')}\n${flags(name, 'peer-', 'peer-ca', 'peer')}`);
    for (const name of clients) io.out(`client ${name}\n${flags(name, '', 'ca', 'client')}`);
    io.out(
      `Valid for ${VALID_DAYS} days. Give each node and client only its own directory. Keep ${join(dir, CA_DIRECTORY)} private.`,
    );
    return EXIT.ok;
  },
};

function readNode(input: Input, text: string): NodeHosts {
  const [, name = text, list] = /^(.*?)=(.*)$/.exec(text) ?? [];
  if (list === undefined) input.addProblem(`--node must be ID=HOST,…, not ${JSON.stringify(text)}`);
  const hosts = list?.split(',').map((host) => host.trim()) ?? [];
  for (const host of hosts)
    if (isIP(host) === 0 && !HOST_NAME.test(host))
      input.addProblem(`--node ${name}: ${JSON.stringify(host)} must be a host name or an IP address, without a port`);
  return { name, hosts };
}

/** Checks that every name can be used as a directory of its own. */
function checkNames(input: Input, names: readonly string[]): void {
  if (names.length === 0) input.addProblem('give at least one --node or --client');
  for (const [at, name] of names.entries()) {
    if (name === CA_DIRECTORY)
      input.addProblem(`${name} is reserved for the directory of the CAs: choose another name`);
    else if (!isNodeId(name) || name.startsWith('.'))
      input.addProblem(
        `the name ${JSON.stringify(name)} must be 1–63 characters of [A-Za-z0-9._-] and not start with a dot`,
      );
    else if (names.indexOf(name) !== at) input.addProblem(`${name} is named twice`);
  }
}
