/** Drills one worker twice. The exit code is 0 only if it passes with a guard at the store, and fails without. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startStore } from './store.js';

/** One long pause is easier to follow than many forced releases. This seed kills the leader right after the first pause. */
const DRILL = ['../../dist/cli/main.js', 'drill', '--seed', '3', '--duration', '13s', '--expiry-only'];
/** A drill's last line. Its advice is for someone who chose the flags, so the demo prints a verdict of its own. */
const DRILL_VERDICT = /^(?:PASSED|FAILED|NO RESULT) \(seed /;

const directory = mkdtempSync(join(tmpdir(), 'fencepost-demo-'));
const ending = new AbortController();
process.on('exit', () => {
  ending.abort();
  rmSync(directory, { recursive: true, force: true });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
const store = await startStore(directory);

/**
 * Prints the events of a drill. Exits unless its verdict is the expected one.
 * @param {string} title
 * @param {string} account
 * @param {RegExp} expected
 * @returns {Promise<void>}
 */
async function drill(title, account, expected) {
  console.log(`\n${title}\n${'-'.repeat(title.length)}`);
  const url = `${store}/${account}`;
  const args = [...DRILL, '--check', `node check.js ${url}`, '--', 'node', 'worker.js', url];
  // One pipe for both streams keeps the workers' lines in order with the drill's.
  const child = spawn('/bin/sh', ['-c', 'exec "$@" 2>&1', 'sh', process.execPath, ...args], {
    cwd: import.meta.dirname,
    stdio: ['ignore', 'pipe', 'inherit'],
    signal: ending.signal,
  });
  let verdict = 'no verdict';
  for await (const line of createInterface({ input: child.stdout })) {
    if (DRILL_VERDICT.test(line)) verdict = line;
    else console.log(line);
  }
  if (expected.test(verdict)) return;
  console.error(`\nThe demo did not end as expected. It ran "fencepost ${DRILL.slice(1).join(' ')}", which reported:`);
  console.error(verdict);
  process.exit(1);
}

await drill('Three workers pay from one account, with a guard at the store', 'guarded', /^PASSED/);
await drill('The same workers, without the guard', 'plain', /^FAILED .*?: The check exited with code 1\./);
console.log(`
Verdict
-------
In both runs, a worker was paused until its lease had expired, and then carried on with its payment.
With the guard, the balance is correct: the store rejects a stale token.
Without the guard, the balance is wrong: the store accepted the late write.
A lease keeps running workers apart. Only the guard stops a paused one.`);
