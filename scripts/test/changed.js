/**
 * `BASE=COMMIT .ci/run changed`: runs each test file that has changed since the branch left the commit BASE, including
 * what the gate leaves out. Then it repeats the new process tests on a busy machine, where a race shows sooner.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { checkNode, install, root } from '../build/prepare.js';
import { prepareServers, vitest } from './vitest.js';

const REPEATS = 3;
const WHOLE_FILES = { FENCEPOST_GATE: '0' };

/**
 * Returns the test files that git lists. Exits with code 2 if git fails.
 * @param {...string} args
 * @returns {string[]}
 */
function testFiles(...args) {
  const paths = ['test/*.test.ts', ':!*.kubernetes.test.ts'];
  const { status, stdout, stderr } = spawnSync('git', [...args, '--', ...paths], { cwd: root, encoding: 'utf8' });
  if (status === 0) return stdout.match(/.+/g) ?? [];
  console.error(
    `${stderr}Usage: node scripts/test/changed.js BASE, where BASE names a commit. The default is origin/main.`,
  );
  return process.exit(2);
}

checkNode();
const diff = ['diff', '--name-only', '--find-renames', '--merge-base', process.argv[2] ?? 'origin/main'];
const untracked = testFiles('ls-files', '--others', '--exclude-standard');
const changed = [...testFiles(...diff, '--diff-filter=d'), ...untracked];
const repeated = [...testFiles(...diff, '--diff-filter=A'), ...untracked].filter((path) => path.includes('.process.'));
if (changed.length === 0) {
  console.log('No test file has changed.');
  process.exit(0);
}
install();
prepareServers();
const code = vitest(changed, WHOLE_FILES);
if (code !== 0 || repeated.length === 0) process.exit(code);

// Unlike processes, these threads cannot outlive the script.
for (let core = 0; core < availableParallelism(); core++) await once(new Worker('for (;;);', { eval: true }), 'online');
for (let round = 1; round <= REPEATS; round++) {
  console.log(`— the new process tests on a busy machine, round ${round} of ${REPEATS}`);
  if (vitest(repeated, WHOLE_FILES) !== 0) process.exit(1);
}
process.exit(0);
