/** The command line that `npm run release`, `pack:server` and `pack:client` share. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

/**
 * Parses `[FOLDER] [--runtime NODE]` into absolute paths. Exits with code 2 if the command line is invalid.
 * @param {string} script the name of the npm script
 * @param {{ hasRuntime: boolean }} flags whether the script accepts `--runtime`
 * @returns {{ folder: string | undefined, runtime: string | undefined }}
 */
export function readCommandLine(script, { hasRuntime }) {
  try {
    const { values, positionals } = parseArgs({ options: { runtime: { type: 'string' } }, allowPositionals: true });
    if (positionals.length > 1) throw new Error(`Name only one folder, not ${positionals.length}.`);
    if (!hasRuntime && values.runtime !== undefined) throw new Error('Only the server has a runtime.');
    return { folder: absolute(positionals[0]), runtime: absolute(values.runtime) };
  } catch (error) {
    console.error(`${messageOf(error)}\nusage: npm run ${script} -- [FOLDER]${hasRuntime ? ' [--runtime NODE]' : ''}`);
    process.exit(2);
  }
}

/** @param {string | undefined} path */
function absolute(path) {
  // npm runs scripts in the root, and names the caller's directory in INIT_CWD.
  return path === undefined ? undefined : resolve(process.env['INIT_CWD'] ?? '', path);
}

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}
