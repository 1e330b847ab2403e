/**
 * `npm run pack:client -- [FOLDER]`: installs, builds, and writes the package `fencepost-client` into a folder, by
 * default `release`. It replaces an earlier file of the same name. The last line of its standard output is the path.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../build/package-version.js';
import { build, checkNode, install, root } from '../build/prepare.js';
import { messageOf, readCommandLine } from './command-line.js';

checkNode();
const { folder = join(root, 'release') } = readCommandLine('pack:client', { hasRuntime: false });
try {
  mkdirSync(folder, { recursive: true });
  install();
  build();
  // That script imports TypeScript, which a fresh clone has only now.
  execFileSync(process.execPath, [join(root, 'scripts/release/client-package.js'), folder], { stdio: 'pipe' });
  console.log(join(folder, `fencepost-client-${version}.tgz`));
} catch (error) {
  console.error(`${messageOf(error)}\nNo package was written.`);
  process.exit(1);
}
