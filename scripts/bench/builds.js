/** Finds a build of Fencepost, and loads its TypeScript client. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../build/prepare.js';

/**
 * Returns the directory of a built package. A commit is built once, into the cache of the compatibility tests.
 * @param {string} name a directory, the last release or a commit
 */
export async function findBuild(name) {
  // npm runs a script in the package's root, and passes the caller's directory in INIT_CWD.
  const directory = resolve(process.env['INIT_CWD'] ?? '.', name);
  if (existsSync(join(directory, 'dist/cli/main.js'))) return directory;
  const history = await importTestModule('suites/compat/history.ts');
  /** @type {{ LAST_RELEASE: { version: string, commit: string } }} */
  const { LAST_RELEASE } = await importTestModule('suites/compat/releases.ts');
  const commit = await history.findCommit(name === LAST_RELEASE.version ? LAST_RELEASE.commit : name);
  if (commit === undefined)
    throw new Error(`--against ${name} is not the last release, a commit or a directory with a build`);
  console.log(`Building ${name}, unless it is cached …`);
  return /** @type {string} */ ((await history.buildCommit(commit)).root);
}

/**
 * @param {string} build the directory of a built package
 * @returns {Promise<typeof import('../../dist/client/index.js')>}
 */
export function importClient(build) {
  return import(pathToFileURL(join(build, 'dist/client/index.js')).href);
}

/**
 * @param {string} path a TypeScript file under `test`
 * @returns {Promise<any>}
 */
export async function importTestModule(path) {
  const { runnerImport } = await import('vite');
  return (await runnerImport(join(root, 'test', path))).module;
}
