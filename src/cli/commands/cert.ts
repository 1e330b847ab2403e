import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { isNodeId } from '../../base/ids.js';
import { UsageFaults } from '../../node/usage-error.js';
import { VALID_DAYS } from '../cert/authority.js';
import { AUTHORITIES, fillFolder, type NodeHosts } from '../cert/folder.js';
import type { CommandSpec } from '../command.js';
import type { Input } from '../input.js';
import { EXIT } from '../io.js';

const HOST_NAME = /^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/;

/** `fencepost cert`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'dir', value: 'FOLDER', about: 'where the files go (required)' },
    {
      flag: 'node',
      value: 'ID=HOST,…',
      about: 'a node, and the names and IP addresses by which clients call it; once for each',
      many: true,
    },
    { flag: 'client', value: 'NAME', about: 'a client, whose principal is CN=NAME; once for each', many: true },
  ],
  notes: `Makes two authorities in FOLDER/${AUTHORITIES}, one for the client port and one for the members, and a folder for each node and
client. Run again, it keeps the authorities and issues anew for those that are named, for ${VALID_DAYS} days. Only their owner can read
the keys. For development: the keys of the authorities lie on the disk as they are, and nothing can be revoked.`,
  exitCodes: 'Exit codes: 0 done; 2 wrong usage, or the folder cannot be used.',
  async run(input, io) {
    const dir = input.text('dir') ?? '';
    if (!input.has('dir') || input.value('dir') === '') input.fault('--dir is missing: it says where the files go');
    const nodes = input.texts('node').map((text) => readNode(input, text));
    const clients = input.texts('client');
    checkNames(input, [...nodes.map(({ name }) => name), ...clients]);
    input.finish('cert');
    try {
      await fillFolder(resolve(io.folder, dir), nodes, clients);
    } catch (error) {
      throw new UsageFaults(`fencepost cert cannot use ${dir}`, [(error as Error).message]);
    }
    const flags = (name: string, prefix: string, ca: string, own: string): string =>
      `  --${prefix}ca-file ${join(dir, name, ca)}.pem --${prefix}cert-file ${join(dir, name, own)}.pem --${prefix}key-file ${join(dir, name, own)}-key.pem`;
    for (const { name } of nodes)
      io.out(`node ${name}\n${flags(name, 'client-', 'ca', 'server')}\n${flags(name, 'peer-', 'peer-ca', 'peer')}`);
    for (const name of clients) io.out(`client ${name}\n${flags(name, '', 'ca', 'client')}`);
    io.out(`Valid for ${VALID_DAYS} days. Give each its own folder, and ${join(dir, AUTHORITIES)} to nobody.`);
    return EXIT.ok;
  },
};

function readNode(input: Input, text: string): NodeHosts {
  const [, name = text, list] = /^(.*?)=(.*)$/.exec(text) ?? [];
  if (list === undefined) input.fault(`--node must be ID=HOST,…, not ${JSON.stringify(text)}`);
  const hosts = list?.split(',').map((host) => host.trim()) ?? [];
  for (const host of hosts)
    if (isIP(host) === 0 && !HOST_NAME.test(host))
      input.fault(`--node ${name}: ${JSON.stringify(host)} must be a host name or an IP address, without port`);
  return { name, hosts };
}

/** Each name becomes a folder. */
function checkNames(input: Input, names: readonly string[]): void {
  if (names.length === 0) input.fault('name at least one --node or --client');
  for (const [at, name] of names.entries()) {
    if (name === AUTHORITIES) input.fault(`${name} is the folder of the authorities: take another name`);
    else if (!isNodeId(name) || name.startsWith('.'))
      input.fault(`the name ${JSON.stringify(name)} must be 1–63 characters of [A-Za-z0-9._-], the first no dot`);
    else if (names.indexOf(name) !== at) input.fault(`${name} is named twice`);
  }
}
