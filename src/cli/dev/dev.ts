import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { loadConfig } from '../../node/config/load.js';
import { UsageError } from '../../node/config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import { isFree, type LocalNode, runLocalCluster } from './local-cluster.js';

const FIRST_CLIENT_PORT = 7101;
const FIRST_PEER_PORT = 7201;
const FIRST_HTTP_PORT = 7301;
const FIRST_API_PORT = 7401;

/** `fencepost dev`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'nodes', value: '1|3', about: 'number of nodes (default 3)' },
    {
      flag: 'data-dir',
      value: 'DIR',
      about: 'keep the data in DIR for the next run (default: a temporary directory, deleted on exit)',
    },
    { flag: 'config-dir', value: 'DIR', about: 'instead, run one node for each JSON configuration file in DIR' },
  ],
  notes:
    'Uses the default ports (7101–7103, 7201–7203, 7301–7303, 7401–7403) if they are free, otherwise any free ports.\nCtrl-C stops the nodes.',
  exitCodes:
    'Exit codes: 0 stopped by a signal; 2 usage error, invalid configuration or a port in use. If all nodes exit by\nthemselves, the highest of their exit codes (see fencepost start --help).',
  async run(input, io) {
    const nodes = input.text('nodes') ?? '3';
    if (nodes !== '1' && nodes !== '3') input.addProblem(`--nodes must be 1 or 3, not ${JSON.stringify(nodes)}`);
    const dataDir = input.text('data-dir');
    const configDir = input.text('config-dir');
    if (configDir !== undefined && (dataDir !== undefined || input.has('nodes')))
      input.addProblem('--config-dir cannot be combined with --data-dir or --nodes: its files define the nodes');
    input.finish();
    const stop = stopSignals();
    if (configDir !== undefined) {
      const found = await loadNodes(configDir);
      const folders = found.map(({ config }) => config.dataDir);
      return await runLocalCluster(found, { folder: folders.join(' ') }, io, stop);
    }
    if (dataDir !== undefined) {
      const folder = resolve(dataDir);
      return await runLocalCluster(await loadOrCreateNodes(folder, Number(nodes)), { folder }, io, stop);
    }
    const temporaryDir = await mkdtemp(join(tmpdir(), 'fencepost-dev-'));
    try {
      return await runLocalCluster(
        await loadOrCreateNodes(temporaryDir, Number(nodes)),
        { folder: undefined },
        io,
        stop,
      );
    } finally {
      await rm(temporaryDir, { recursive: true, force: true });
    }
  },
};

/** Aborts on the first stop signal. The same signal a second time terminates this process immediately. */
function stopSignals(): AbortSignal {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => {
      stop.abort();
    });
  return stop.signal;
}

/** Loads the node configurations in `directory`. Reports the problems of all files in one error. */
async function loadNodes(directory: string): Promise<LocalNode[]> {
  const problems: string[] = [];
  let names: string[] = [];
  try {
    names = (await readdir(directory)).filter((name) => name.endsWith('.json')).sort();
    if (names.length === 0) problems.push(`${directory} has no .json file`);
  } catch (error) {
    problems.push(`${directory} cannot be read: ${errorMessage(error)}`);
  }
  const nodes = names.flatMap((name): LocalNode[] => {
    const file = join(directory, name);
    try {
      return [{ file, config: loadConfig({ file, environment: {}, flags: {} }) }];
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      problems.push(...error.problems);
      return [];
    }
  });
  if (problems.length > 0) throw new UsageError('The nodes cannot be run', problems);
  return nodes;
}

/** Loads the cluster under `directory`. If there is none, writes its configuration first, using free ports. */
async function loadOrCreateNodes(directory: string, count: number): Promise<LocalNode[]> {
  const configs = join(directory, 'config');
  if (existsSync(configs)) {
    const nodes = await loadNodes(configs);
    if (nodes.length !== count)
      throw new UsageError('The nodes cannot be run', [
        `${directory} holds a ${nodes.length}-node cluster: give --nodes ${nodes.length}, or another --data-dir`,
      ]);
    return nodes;
  }
  const members: Record<'nodeId' | 'peerAddress' | 'clientAddress' | 'httpAddress' | 'apiAddress', string>[] = [];
  for (let at = 0; at < count; at++)
    members.push({
      nodeId: `n${at + 1}`,
      peerAddress: await freeAddress(FIRST_PEER_PORT + at),
      clientAddress: await freeAddress(FIRST_CLIENT_PORT + at),
      httpAddress: await freeAddress(FIRST_HTTP_PORT + at),
      apiAddress: await freeAddress(FIRST_API_PORT + at),
    });
  mkdirSync(configs, { recursive: true });
  for (const { nodeId, peerAddress, clientAddress, httpAddress, apiAddress } of members)
    writeFileSync(
      join(configs, `${nodeId}.json`),
      `${JSON.stringify(
        {
          cluster: 'dev',
          nodeId,
          dataDir: join(directory, nodeId),
          clientAddress,
          peerAddress,
          httpAddress,
          apiAddress,
          members: members.map((member) => ({ nodeId: member.nodeId, peerAddress: member.peerAddress })),
          form: true,
        },
        undefined,
        2,
      )}\n`,
    );
  return await loadNodes(configs);
}

/** Returns a loopback address with the port `preferred` if it is free, otherwise with a port that the OS assigns. */
async function freeAddress(preferred: number): Promise<string> {
  const usual = `127.0.0.1:${preferred}`;
  if (await isFree(usual)) return usual;
  return await new Promise((found) => {
    const server = createServer();
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      const port = typeof address === 'object' && address !== null ? address.port : 0;
      server.close(() => {
        found(`127.0.0.1:${port}`);
      });
    });
  });
}
