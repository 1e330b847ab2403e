import { join, resolve } from 'node:path';
import { UsageError } from '../../server/config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import { EXIT } from '../io.js';
import { VALID_DAYS } from './authority.js';
import { writeCertificates } from './folder.js';
import { CA_DIRECTORY, checkNames, readDirectory, readNode } from './names.js';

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
    {
      flag: 'client',
      value: 'NAME',
      about: 'a client, which the nodes will identify as CN=NAME; may be repeated',
      repeatable: true,
    },
  ],
  notes: `Creates two certificate authorities (CAs) in FOLDER/${CA_DIRECTORY}: one for connections from clients, and one for
connections between nodes. Each node and client gets a directory with its certificates. A later run keeps the CAs
and issues new certificates for the given names. Certificates are valid for ${VALID_DAYS} days. New keys are
readable only by their owner. The CA keys are stored unencrypted.

To write the configuration and the access rules of a cluster as well, use fencepost deploy instead.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error, or the directory cannot be used.',
  async run(input, io) {
    const dir = readDirectory(input);
    const nodes = input.texts('node').map((text) => readNode(input, text));
    const clients = input.texts('client');
    if (nodes.length + clients.length === 0) input.addProblem('give at least one --node or --client');
    checkNames(input, [...nodes.map(({ name }) => name), ...clients]);
    input.finish();
    try {
      const warnings = await writeCertificates(resolve(io.folder, dir), nodes, clients, (text) => {
        io.err(text);
      });
      for (const warning of warnings) io.err(`warning: ${warning}`);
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
