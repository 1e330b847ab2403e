import { resolve } from 'node:path';
import { environmentName } from '../../server/config/fields.js';
import { claimFirstStart, givePermits } from '../../server/node/give-permits.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { printOutcome } from '../backup/views.js';
import { JSON_OPTION } from '../connection/options.js';
import type { Io } from '../io.js';

const DATA_DIR = environmentName('dataDir');

/** `fencepost allow-bootstrap [data-dir]…`. */
export const spec: CommandSpec = {
  operands: '[data-dir]…',
  options: [
    {
      flag: 'once',
      value: 'FILE',
      about: 'create this file, and allow nothing if it exists or if a directory holds a member',
    },
    JSON_OPTION,
  ],
  notes: `Use this command for the first start of nodes that run as services or in containers. Run it once for every member,
before or after the node has started. The default directory is that of ${DATA_DIR}.

The command writes a permit into the data directory, which must be empty or hold a restored backup. The node deletes
the permit when it becomes a member. Never run this command at every start, because nodes that have lost their disks
would then start a second cluster.

See docs/operations/by-hand.md.`,
  exitCodes: 'Exit codes: 0 success; 1 a directory holds a member, or cannot be written; 2 usage error.',
  async run(input, io) {
    const directories = readDirectories(input, io);
    const record = input.text('once');
    if (record === '') input.addProblem('--once needs a file');
    input.finish();
    return await printOutcome(io, input.has('json'), 'allow-bootstrap', async () => {
      const isFirstStart = record === undefined || (await claimFirstStart(resolve(io.folder, record), directories));
      const allowed = isFirstStart ? directories : [];
      await givePermits(allowed);
      const shown = allowed.length === 0 ? 'nothing, because this is not the first start' : allowed.join(' ');
      return { json: { allowed }, rows: [['allowed to bootstrap', shown]] };
    });
  },
};

function readDirectories(input: Input, io: Io): string[] {
  const given: string[] = [];
  for (let next = input.optionalOperand(); next !== undefined; next = input.optionalOperand()) given.push(next);
  const paths = given.length > 0 ? given : [io.environment[DATA_DIR] ?? ''];
  if (paths.includes('')) input.addProblem(`the data directory is missing: give it, or set ${DATA_DIR}`);
  return paths.map((path) => resolve(io.folder, path));
}
