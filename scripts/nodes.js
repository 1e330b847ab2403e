/** Configures and starts node processes on loopback, for the benchmarks and the demo. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { root } from './prepare.js';

/**
 * @typedef {object} ConfiguredNode
 * @property {string} name
 * @property {string} clientAddress
 * @property {string} peerAddress
 * @property {string} file the path of the configuration file
 */

/**
 * Writes a configuration file into `home` for each name. Each file lists all these nodes as the members.
 * @param {string} home
 * @param {readonly string[]} names
 * @param {{ cluster: string, form: boolean, [name: string]: unknown }} settings the settings that all nodes share
 * @returns {Promise<ConfiguredNode[]>}
 */
export async function configureNodes(home, names, settings) {
  const ports = await freePorts(2 * names.length);
  const nodes = names.map((name, at) => ({
    name,
    clientAddress: `127.0.0.1:${ports[2 * at]}`,
    peerAddress: `127.0.0.1:${ports[2 * at + 1]}`,
    file: join(home, `${name}.json`),
  }));
  const members = nodes.map(({ name, peerAddress }) => ({ nodeId: name, peerAddress }));
  for (const { name, clientAddress, peerAddress, file } of nodes) {
    const own = { nodeId: name, dataDir: join(home, name), clientAddress, peerAddress };
    await writeFile(file, JSON.stringify({ ...own, httpAddress: 'none', members, ...settings }));
  }
  return nodes;
}

/**
 * Starts a node from the build in `dist`.
 * @param {string} configFile
 * @param {import('node:child_process').StdioOptions} stdio
 */
export function spawnNode(configFile, stdio) {
  const args = [join(root, 'dist/cli/main.js'), 'start', '--config', configFile];
  return spawn(process.execPath, args, { stdio });
}

/**
 * Returns ports that the kernel chose. The tests run many clusters at once, so they reserve their ports instead
 * (`test/support/ports.ts`).
 * @param {number} count
 */
export async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => /** @type {import('node:net').AddressInfo} */ (server.address()).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
