/** Loads the client libraries of the other systems, which are installed in `test/servers`. */
import { createRequire } from 'node:module';

export const requireLibrary = createRequire(new URL('../../test/servers/package.json', import.meta.url));

/**
 * Says how to install a library that is missing. Returns undefined if it is installed.
 * @param {string} name
 */
export function missingLibrary(name) {
  try {
    requireLibrary.resolve(name);
    return undefined;
  } catch {
    return `${name} is missing (npm ci --prefix test/servers)`;
  }
}
