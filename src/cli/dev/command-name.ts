import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGE_ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Returns the words that start this program from a shell in `folder`, an absolute path. They include npx only where it
 * finds the package. Elsewhere it would download and run whatever the registry has under that name.
 */
export function commandName(folder: string): string {
  // The self-contained server runs on machines without npx.
  if (existsSync(join(PACKAGE_ROOT, 'runtime/bin/node'))) return 'fencepost';
  return relative(PACKAGE_ROOT, folder) === '' || isInstalledFor(folder) ? 'npx fencepost' : 'fencepost';
}

function isInstalledFor(folder: string): boolean {
  const parent = dirname(folder);
  return existsSync(join(folder, 'node_modules/.bin/fencepost')) || (parent !== folder && isInstalledFor(parent));
}
