/**
 * `npm run fix`: rewrites whatever `npm run check` finds outdated and a program can correct. It continues after a
 * failure, and never records a removal from an API.
 */
import { spawnSync } from 'node:child_process';
import { checkNode, install, installForChecks, npm, root } from './prepare.js';

/** @type {string[]} */
const failed = [];

/**
 * Runs a script of package.json, and returns whether it succeeded.
 * @param {string} script
 * @returns {boolean}
 */
function run(script) {
  console.log(`— ${script}`);
  const { status } = spawnSync(...npm(['run', '--silent', script]), { cwd: root, stdio: 'inherit' });
  if (status !== 0) failed.push(script);
  return status === 0;
}

checkNode();
install();
installForChecks();
// Each step reads what the earlier ones write.
run('version');
if (run('check:breaking')) run('generate');
else console.error('Nothing was generated, because the .proto files break a release. Restore what they have lost.');
run('fix:records');
run('fix:lint');
run('fix:format');
console.log(failed.length === 0 ? 'fix: done' : `fix: failed in ${failed.join(', ')}`);
process.exit(failed.length === 0 ? 0 : 1);
