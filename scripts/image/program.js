/** Selects the files of a built repository that the `fencepost` command needs at run time. */
import { cpSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** `src/guard` contains the SQL files of `fencepost fence`. */
const OWN = ['LICENSE', 'package.json', 'dist', 'proto', 'src/guard'];
/** Files that only compilers, debuggers and checks read, and the CommonJS build. */
const UNUSED = /\.([cm]?ts|map|cc|h)$|^dist.(\.tsbuild|cjs)$|^proto.baseline$/;

/**
 * Copies the program and the production dependencies in the lock file.
 * @param {string} from the root of an installed and built repository
 * @param {string} to the target directory, which is created if necessary
 */
export function copyProgram(from, to) {
  /** @type {unknown} */
  const lock = JSON.parse(readFileSync(join(from, 'package-lock.json'), 'utf8'));
  const { packages } = /** @type {{ packages: Record<string, { dev?: boolean }> }} */ (lock);
  const needed = Object.entries(packages).flatMap(([path, { dev }]) => (path === '' || dev === true ? [] : [path]));
  for (const path of [...OWN, ...needed]) {
    cpSync(join(from, path), join(to, path), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (file) => !UNUSED.test(relative(from, file)),
    });
  }
}
