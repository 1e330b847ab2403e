/** Kills a child process in the middle of a guarded operation. */
import { pathToFileURL } from 'node:url';
import { join } from 'node:path';
import { Child } from '../support/processes/child.js';

/** Returns the file URL of a module in `dist`, for the child to import. */
export function builtModule(path: string): string {
  return pathToFileURL(join(process.cwd(), 'dist', path)).href;
}

/** Runs the module `script` with these arguments, and kills it when it has written to its standard output. */
export async function killMidOperation(script: string, ...args: string[]): Promise<void> {
  await using child = new Child(process.execPath, ['--input-type=module', '-e', script, ...args]);
  await child.until('the check of the fence', () => child.stdout !== '');
}
