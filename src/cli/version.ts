import { ownVersion } from '../node/version.js';
import type { CommandSpec } from './arguments/command.js';
import { EXIT } from './io.js';

/** `fencepost version`. */
export const spec: CommandSpec = {
  operands: '',
  options: [{ flag: 'json', about: 'print the result as JSON' }],
  notes: 'Prints the version of this command. `fencepost status` shows the versions of the nodes.',
  exitCodes: 'Exit codes: 0 success; 2 usage error.',
  run(input, io) {
    input.finish();
    io.out(input.has('json') ? JSON.stringify({ version: ownVersion() }) : ownVersion());
    return Promise.resolve(EXIT.ok);
  },
};
