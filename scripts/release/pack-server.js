/**
 * `npm run pack:server -- [FOLDER] [--runtime NODE]`: installs, builds, and writes the server archive into a folder, by
 * default `release`. It replaces an earlier archive of the same name. The last line of its standard output is the path.
 */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { build, checkNode, install, root } from '../build/prepare.js';
import { messageOf, readCommandLine } from './command-line.js';
import { temporaryFolder } from './files.js';
import { buildServerArchive, SERVER, writeServerRuntime } from './server.js';

checkNode();
const { folder = join(root, 'release'), runtime } = readCommandLine('pack:server', { hasRuntime: true });
const name = `${SERVER}.tar.gz`;
try {
  // The archive gets its name only when it is complete. The rename is atomic, because it stays in one file system.
  const partial = temporaryFolder(join(folder, '.partial-'));
  const server = join(partial, SERVER);
  // The runtime comes first, so that an unsuitable machine fails before the long steps.
  const warnings = writeServerRuntime(server, runtime, { needsLicence: false });
  install();
  build();
  console.log('Building the server archive …');
  buildServerArchive(root, server, partial);
  renameSync(join(partial, name), join(folder, name));
  for (const warning of warnings) console.error(`WARNING: ${warning}`);
  console.log(join(folder, name));
} catch (error) {
  console.error(`${messageOf(error)}\nNo server archive was written.`);
  process.exit(1);
}
