/** Which files of a built repository the `fencepost` command needs when it runs. */
import { cpSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** `src/guard` for the SQL that `fencepost fence` prints. */
const OWN = ['LICENSE', 'package.json', 'dist', 'proto', 'src/guard'];
/** What only compilers, debuggers and checks read. */
const UNUSED = /\.([cm]?ts|map|cc|h)$|^dist.\.tsbuild$|^proto.baseline$/;

/**
 * Copies the program with the packages that it depends on, as the lock file names them; none that serves development.
 * @param {string} from the root of a repository that is installed and built
 * @param {string} to made where it does not exist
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
