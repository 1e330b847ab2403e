/**
 * Runs the command in the arguments, and kills it at the first signal. After Ctrl-C, `npm ci` would otherwise go on
 * unpacking and then delete the packages, including those of an installation that has started since.
 */
import { spawn } from 'node:child_process';

const [command = '', ...args] = process.argv.slice(2);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
const child = spawn(command, args, { stdio: 'inherit' });
child.on('error', ({ message }) => {
  console.error(`Cannot run ${command}: ${message}`);
});
child.on('close', (code) => {
  process.exitCode = code === 0 ? 0 : 1;
});
