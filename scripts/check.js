/**
 * `npm run check`: runs every static check and continues after a failure, so that one run shows all problems.
 * `npm run fix` corrects the outdated records, and the lint and format problems that a program can correct.
 */
import { spawnSync } from 'node:child_process';
import { checkNode, install, installForChecks, npm, root } from './prepare.js';

const CHECKS = [
  'types',
  'lint',
  'format',
  'imports',
  'unused',
  'proto',
  'generated',
  'breaking',
  'records',
  'docs',
  'site',
  'version',
];

checkNode();
install();
installForChecks();
const failed = CHECKS.filter((check) => {
  console.log(`— ${check}`);
  const { status } = spawnSync(...npm(['run', '--silent', `check:${check}`]), { cwd: root, stdio: 'inherit' });
  return status !== 0;
});
console.log(failed.length === 0 ? 'check: passed' : `check: failed in ${failed.join(', ')}`);
process.exit(failed.length === 0 ? 0 : 1);
