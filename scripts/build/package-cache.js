/** Keeps the installed packages of `test/support/third-party` outside the clone, because installing them takes minutes. */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** `test/support/cache.ts` uses the same folder. */
const USER_CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'fencepost');

/**
 * Returns the cache's folder for the packages of a project. A native driver works only with one version of Node's ABI.
 * @param {string} project
 */
function cacheOf(project) {
  const hash = createHash('sha256').update([process.platform, process.arch, process.versions.modules].join());
  for (const name of ['package.json', 'package-lock.json']) hash.update(readFileSync(join(project, name)));
  return join(USER_CACHE, 'packages', hash.digest('hex').slice(0, 16));
}

/**
 * Copies a folder, so that an interruption never leaves a partial copy under the name `to`.
 * @param {string} from
 * @param {string} to
 * @param {string} scratch the folder for the partial copy, on the file system of `to`
 */
function copyWhole(from, to, scratch) {
  mkdirSync(scratch, { recursive: true });
  const partial = mkdtempSync(join(scratch, 'partial-'));
  try {
    cpSync(from, join(partial, 'copy'), { recursive: true, verbatimSymlinks: true });
    if (!existsSync(to)) renameSync(join(partial, 'copy'), to);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
}

/**
 * Replaces the project's `node_modules` with the cached one. Returns false if there is none.
 * @param {string} project
 * @returns {boolean}
 */
export function restorePackages(project) {
  const cached = cacheOf(project);
  if (!existsSync(cached)) return false;
  const installed = join(project, 'node_modules');
  rmSync(installed, { recursive: true, force: true });
  copyWhole(cached, installed, join(project, '.cache'));
  return true;
}

/**
 * Stores the project's `node_modules`, unless npm has left out an optional package that it could not build.
 * @param {string} project
 */
export function storePackages(project) {
  /** @type {unknown} */
  const manifest = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
  const { optionalDependencies } = /** @type {{ optionalDependencies: object }} */ (manifest);
  const installed = join(project, 'node_modules');
  if (!Object.keys(optionalDependencies).every((name) => existsSync(join(installed, name)))) return;
  const cached = cacheOf(project);
  copyWhole(installed, cached, dirname(cached));
}
