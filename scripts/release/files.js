/** File operations that the artefacts of a release share. */
import { chmodSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Returns the sorted, relative paths of all regular files under a folder.
 * @param {string} folder
 */
export function filesIn(folder) {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => lstatSync(join(folder, name)).isFile()).sort();
}

/**
 * Writes a file, and creates its folder if necessary.
 * @param {string} path
 * @param {string | Buffer} content
 * @param {number} [mode]
 */
export function put(path, content, mode = 0o644) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
}

/**
 * Creates a folder that is removed when this process exits.
 * @param {string} prefix
 * @returns {string}
 */
export function temporaryFolder(prefix) {
  mkdirSync(dirname(prefix), { recursive: true });
  const folder = mkdtempSync(prefix);
  process.on('exit', () => {
    rmSync(folder, { recursive: true, force: true });
  });
  // Without a handler, a signal would skip the removal.
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  return folder;
}

/**
 * Makes a folder world-readable. Root owns the installed files and another user reads them, so their modes must not
 * depend on the umask of the build.
 * @param {string} folder
 */
export function normaliseModes(folder) {
  for (const name of ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })]) {
    const stats = lstatSync(join(folder, name));
    if (!stats.isSymbolicLink()) chmodSync(join(folder, name), (stats.mode & 0o100) === 0 ? 0o644 : 0o755);
  }
}
