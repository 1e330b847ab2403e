import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { archiveName } from '../steps/on-host.js';

/** The folder in which the server archive with this program was unpacked. */
const UNPACKED_IN = fileURLToPath(new URL('../../../../..', import.meta.url));

/** Returns the path of the server archive of this version, or undefined if there is none for the architecture. */
export function findArchive(cwd: string, architecture: string): string | undefined {
  return [cwd, UNPACKED_IN].map((folder) => join(folder, archiveName(architecture))).find((path) => existsSync(path));
}
