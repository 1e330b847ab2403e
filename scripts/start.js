/** `npm start`: installs, builds and runs the three nodes of `cluster/local` until Ctrl-C. Their data is kept. */
import { build, checkNode, install, root } from './build/prepare.js';

const HELP = `Usage: npm start

Installs the dependencies, builds Fencepost, and runs the three nodes of cluster/local until Ctrl-C. Their data is kept
in .fencepost for the next run.

It takes no flags. For another cluster, run npm run build, and see node dist/cli/main.js dev --help.`;

const args = process.argv.slice(2);
if (args.includes('--help') || args.includes('-h')) {
  console.log(HELP);
  process.exit(0);
}
if (args.length > 0) console.error('warning: npm start ignores its arguments; see npm start -- --help');

checkNode();
install();
build();
// The configuration files use relative data directories such as `.fencepost/n1`, which belong in the repository root.
process.chdir(root);
process.argv.splice(2, Infinity, 'dev', '--config-dir', 'cluster/local');
await import(new URL('../dist/cli/main.js', import.meta.url).href);
