import { existsSync, readFileSync } from 'node:fs';
import { ownVersion } from '../server/node/version.js';
import type { CommandSpec } from './arguments/command.js';
import { EXIT } from './io.js';

/** The build writes this file, if it runs in a git clone. */
const COMMIT = new URL('../../dist/commit.txt', import.meta.url);

/** `fencepost version`. */
export const spec: CommandSpec = {
  operands: '',
  options: [{ flag: 'json', about: 'print the result as JSON' }],
  notes: `Prints the version of this command. The git commit of the build goes to standard error, with "-dirty" if the build
had uncommitted changes. To see the versions of the nodes, run "fencepost status".`,
  exitCodes: 'Exit codes: 0 success; 2 usage error.',
  run(input, io) {
    input.finish();
    const commit = existsSync(COMMIT) ? readFileSync(COMMIT, 'utf8').trim() : 'unknown';
    if (input.has('json')) io.out(JSON.stringify({ version: ownVersion(), commit }));
    else {
      io.out(ownVersion());
      // Scripts compare the whole standard output with a version.
      io.err(`commit ${commit}`);
    }
    return Promise.resolve(EXIT.ok);
  },
};
