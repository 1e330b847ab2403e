import { randomInt } from 'node:crypto';
import type { CommandSpec } from '../arguments/command.js';

const DEFAULT_DURATION_MS = 60_000;
const MAX_DURATION_MS = 86_400_000;
const DEFAULT_WORKERS = 3;
const MAX_WORKERS = 32;
const MAX_SEED = 2 ** 32 - 1;

/** `fencepost drill --check COMMAND -- <worker> [argument…]`. */
export const spec: CommandSpec = {
  operands: '-- <worker> [argument…]',
  options: [
    { flag: 'check', value: 'COMMAND', about: 'shell command that exits with 0 if the data is correct (required)' },
    {
      flag: 'duration-ms',
      value: 'MS',
      about: `how long to inject faults (default ${DEFAULT_DURATION_MS / 1_000}s)`,
    },
    {
      flag: 'seed',
      value: 'N',
      about: 'the random seed, which decides the order and the lengths of the faults (default: random)',
    },
    { flag: 'workers', value: 'N', about: `copies of the worker, 2 to ${MAX_WORKERS} (default ${DEFAULT_WORKERS})` },
    {
      flag: 'expiry-only',
      about: 'never end a lease by force, but wait for its expiry; for a worker that relies on timing and has no guard',
    },
  ],
  notes: `Starts a temporary cluster and several copies of your worker, and injects faults. The drill takes leases from
holders in the middle of their work, pauses holders and waiters past their TTL, kills holders, kills the leader and
partitions the nodes. A worker that exits is restarted. At the end, the drill stops the workers and runs your check.

A holder is "overtaken" if its lease goes to another worker while it is paused in the middle of its work. A drill
passes only if this happened often enough to test your guard.

The worker must read the cluster's addresses from FENCEPOST_ENDPOINTS or FENCEPOST_API_ENDPOINTS. Other FENCEPOST_
variables are removed from its environment. Give the worker scratch data, because the drill tries to corrupt that
data.`,
  exitCodes: `Exit codes: 0 the check passed, and enough holders were overtaken; 1 the check failed, or tokens were out of order;
2 usage error; 3 no result, for example because no worker took a lease or too few holders were overtaken.`,
  async run(input, io) {
    const command = input.afterDashes();
    if ((command[0] ?? '') === '')
      input.addProblem("the worker is missing: fencepost drill --check 'COMMAND' -- <worker> [argument…]");
    const check = input.text('check');
    if (!input.has('check') || check?.trim() === '')
      input.addProblem('--check is missing: give a shell command that exits with 0 if the data is correct');
    const durationMs = input.integer('duration-ms', 1_000, MAX_DURATION_MS) ?? DEFAULT_DURATION_MS;
    const seed = input.integer('seed', 0, MAX_SEED) ?? randomInt(MAX_SEED);
    const copies = input.integer('workers', 2, MAX_WORKERS) ?? DEFAULT_WORKERS;
    const forceRelease = !input.has('expiry-only');
    if (process.platform === 'win32') input.addProblem('a drill needs SIGSTOP, which Windows does not have; use WSL');
    input.finish();
    // The client and the cluster load on demand, so that `--help` and usage errors do not wait for them.
    const { runDrill } = await import('./run.js');
    return await runDrill({ command, check: check ?? '', durationMs, seed, copies, forceRelease }, io);
  },
};
