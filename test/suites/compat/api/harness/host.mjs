/**
 * Runs the `fencepost` command once for each message from the parent, and replies with the exit code and the output.
 * A short command spends most of its time on loading modules, and this process loads them only once.
 */
import { pathToFileURL } from 'node:url';

/** @typedef {{ words: string[], env: Record<string, string>, cwd: string }} Request */

const [node = '', , command = ''] = process.argv;
const environment = { ...process.env };
const output = { stdout: '', stderr: '' };
let runs = 0;

for (const name of /** @type {const} */ (['stdout', 'stderr'])) {
  // Each run adds its own listeners.
  process[name].setMaxListeners(0);
  process[name].write = (/** @type {string | Uint8Array} */ text, /** @type {unknown[]} */ ...rest) => {
    output[name] += Buffer.from(text).toString();
    const done = rest.at(-1);
    if (typeof done === 'function') process.nextTick(done);
    return true;
  };
}

/** @param {Request} request */
async function run({ words, env, cwd }) {
  Object.assign(output, { stdout: '', stderr: '' });
  process.argv = [node, command, ...words];
  process.env = { ...environment, ...env };
  process.exitCode = undefined;
  process.chdir(cwd);
  runs += 1;
  // A new URL makes Node evaluate the command's own file again, but not its imports.
  const url = `${pathToFileURL(command).href}?run=${runs}`;
  await import(url);
  process.send?.({ code: process.exitCode, ...output });
}

process.on('message', (request) => void run(/** @type {Request} */ (request)));
