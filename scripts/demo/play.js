/** Drills one worker twice. The exit code is 0 only if it passes with a guard at the store, and fails without. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startStore } from './store.js';

/** One long pause is easier to follow than many forced releases. This seed kills the leader right after the first pause. */
const DRILL = ['../../dist/cli/main.js', 'drill', '--seed', '3', '--duration', '13s', '--expiry-only'];

const directory = mkdtempSync(join(tmpdir(), 'fencepost-demo-'));
const ending = new AbortController();
process.on('exit', () => {
  ending.abort();
  rmSync(directory, { recursive: true, force: true });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
const store = await startStore(directory);

/**
 * @param {string} title
 * @param {string} account
 * @returns {Promise<number | null>} the drill's exit code
 */
async function drill(title, account) {
  console.log(`\n${title}\n${'-'.repeat(title.length)}`);
  const url = `${store}/${account}`;
  const args = [...DRILL, '--check', `node check.js ${url}`, '--', 'node', 'worker.js', url];
  const child = spawn(process.execPath, args, { cwd: import.meta.dirname, stdio: 'inherit', signal: ending.signal });
  await once(child, 'exit');
  return child.exitCode;
}

const guarded = await drill('Three workers pay from one account, with a guard at the store', 'guarded');
const plain = await drill('The same without the guard: this drill must fail', 'plain');
const asExpected = guarded === 0 && plain === 1;
console.log(
  asExpected
    ? '\nBoth drills ended as expected. A lease keeps running workers apart; only the guard stops a paused one.'
    : `\nThe drills should exit with 0 and 1, but exited with ${guarded} and ${plain}.`,
);
if (!asExpected) process.exitCode = 1;
