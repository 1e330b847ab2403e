import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { CommandSpec } from '../arguments/command.js';
import { runControlled } from './control.js';

/** `fencepost dev`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'nodes', value: '1|3|5', about: 'number of nodes (default 3)' },
    {
      flag: 'data-dir',
      value: 'DIR',
      about: 'keep the data in DIR for the next run (default: a temporary directory, deleted on exit)',
    },
    {
      flag: 'config-dir',
      value: 'DIR',
      about: 'run one node for each JSON configuration file in DIR, in place of --nodes and --data-dir',
    },
    {
      flag: 'control',
      about: 'for tests: use free ports, and read commands such as {"op":"killLeader"} from standard input',
    },
  ],
  notes: `Uses the default ports (7101–7103, 7201–7203, 7301–7303, 7401–7403) if they are free. Otherwise the command chooses
free ports, and prints the environment variables that point clients to them.

Ctrl-C stops the nodes. With --control, closing standard input also stops them.

With --control, the first line of the output is a JSON object with the fields ids, endpoints and apiEndpoints. Each line
of the input is a JSON command, whose field op names a method of docs/test-your-application.md#methods. The method's
argument goes into the field node, nodes or domain, as in {"op":"restart","node":"n2"}.

Each command gets one line as its response, with the field ok, the command's id if it has one, and an error or the
result. The result of trigger is dueAt, a time in ISO 8601. The result of supersede is a lease, which the process renews
until you send the op release with its domain.`,
  exitCodes: `Exit codes: 0 stopped by a signal; 2 usage error, invalid configuration or a port in use; 3 with --control, a
node cannot start. If all nodes exit by themselves, the command exits with the highest of their codes (see
fencepost start --help).`,
  async run(input, io) {
    const nodes = input.text('nodes') ?? '3';
    if (!['1', '3', '5'].includes(nodes)) input.addProblem(`--nodes must be 1, 3 or 5, not ${JSON.stringify(nodes)}`);
    const dataDir = input.text('data-dir');
    const configDir = input.text('config-dir');
    if (configDir !== undefined && (dataDir !== undefined || input.has('nodes')))
      input.addProblem('--config-dir cannot be combined with --data-dir or --nodes: its files define the nodes');
    const control = input.has('control');
    if (control && (dataDir !== undefined || configDir !== undefined))
      input.addProblem('--control cannot be combined with --data-dir or --config-dir: its cluster is temporary');
    input.finish();
    const stop = stopSignals();
    if (control) return await runControlled(Number(nodes), io, stop);
    // A test cluster starts sooner without these modules.
    const { loadNodes, loadOrCreateNodes } = await import('./configs.js');
    const { runLocalCluster } = await import('./local-cluster.js');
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
        { folder: temporaryDir, temporary: true },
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
