/** The public declarations of the Python and Go clients. Each language's own parser reads them from the source. */
import { join } from 'node:path';
import { execute } from '../../../process/harness/child.js';

/** The folder of the programs that print the facts. */
export const READERS = join(import.meta.dirname, 'clients');

export function observePython(root: string): Promise<string[]> {
  return linesOf('python3', 'declarations.py', join(root, 'clients/python/src/fencepost'));
}

export function observeGo(root: string): Promise<string[]> {
  return linesOf('go', 'run', 'declarations.go', join(root, 'clients/go'));
}

async function linesOf(program: string, ...args: string[]): Promise<string[]> {
  return (await execute(program, args, { cwd: READERS })).stdout.trimEnd().split('\n');
}
