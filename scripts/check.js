/**
 * `npm run check`: runs every static check and continues after a failure, so that one run shows all problems.
 * `npm run fix` corrects the outdated records, and the lint and format problems that a program can correct.
 */
import { spawnSync } from 'node:child_process';
import { checkNode, install, installServers, installSiteTools, npm, root } from './prepare.js';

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
// The type check needs the declarations of the database drivers.
if (!installServers()) process.exit(1);
// The BullMQ example has its own dependencies, so that `npm start` and `npm test` need not install them.
const example = spawnSync(...npm(['install', '--prefix', 'examples/bullmq']), { cwd: root, stdio: 'inherit' });
if (example.status !== 0) process.exit(1);
installSiteTools();
const failed = CHECKS.filter((check) => {
  console.log(`— ${check}`);
  const { status } = spawnSync(...npm(['run', '--silent', `check:${check}`]), { cwd: root, stdio: 'inherit' });
  return status !== 0;
});
console.log(failed.length === 0 ? 'check: passed' : `check: failed in ${failed.join(', ')}`);
process.exit(failed.length === 0 ? 0 : 1);
