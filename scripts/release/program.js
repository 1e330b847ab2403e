/** Selects the files of a built repository that the `fencepost` command needs at run time, the alert rules and the manual. */
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { filesIn, normaliseModes, put } from './files.js';
import { removeDeadLinks } from './links.js';

/** `sql` contains the SQL files of `fencepost fence`, and `cluster/systemd` the unit of `fencepost deploy`. */
const PROGRAM = ['LICENSE', 'package.json', 'dist', 'proto', 'sql', 'cluster/systemd', 'cluster/monitoring'];
/** Messages name pages of the manual, and an operator's host has no other copy of it. */
const MANUAL = [
  'docs',
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  ...['python', 'go', 'java'].map((language) => `clients/${language}/README.md`),
];
/** The repository's own files and folders that are shipped. `.dockerignore` must admit each of them. */
export const OWN = [...PROGRAM, ...MANUAL];
/** Files that only compilers, debuggers and checks read, the CommonJS build, and npm's links to commands. */
const UNUSED = /\.([cm]?ts|map|cc|h)$|^dist.(\.tsbuild|cjs)$|^proto.baseline$|node_modules.\.bin$/;

/** @typedef {{ dev?: boolean, version: string, license?: string }} LockedPackage */

/**
 * Copies the program and the production dependencies in the lock file.
 * @param {string} from the root of an installed and built repository
 * @param {string} to the target directory, which is created if necessary
 */
export function copyProgram(from, to) {
  for (const path of [...OWN, ...dependencies(from).map(([path]) => path)]) {
    cpSync(join(from, path), join(to, path), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (file) => !UNUSED.test(relative(from, file)),
    });
  }
}

/**
 * Writes the folder that the server archive, its wheel and the image share, for Linux on this architecture.
 * @param {string} from the root of an installed and built repository
 * @param {string} to
 * @param {string} node the executable that will run the program
 */
export function writeProgram(from, to, node) {
  copyProgram(from, to);
  removeDeadLinks(to);
  // This folder fixes the versions of its packages anyway, so it gets the bundle that includes them.
  rmSync(join(to, 'dist/command'), { recursive: true });
  renameSync(join(to, 'dist/command-with-packages'), join(to, 'dist/command'));
  // classic-level ships binaries for every platform, so an installation from macOS works here. Keep only the one in use.
  const prebuilds = join(to, 'node_modules/classic-level/prebuilds');
  for (const system of readdirSync(prebuilds)) {
    if (system !== `linux-${process.arch}`) rmSync(join(prebuilds, system), { recursive: true });
  }
  // If the runtime cannot load LevelDB, fail the build instead of the first start.
  execFileSync(node, ['--eval', 'require("classic-level")'], { cwd: to });

  const notices = dependencies(from).map(
    ([path, { version, license = 'see below' }]) =>
      `===== ${path} ${version} (${license})\n\n${licenceTexts(join(to, path))}\n`,
  );
  put(join(to, 'THIRD-PARTY-LICENSES'), notices.join('\n'));
  normaliseModes(to);
}

/** @param {string} root */
function dependencies(root) {
  /** @type {unknown} */
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const { packages } = /** @type {{ packages: Record<string, LockedPackage> }} */ (lock);
  return Object.entries(packages).filter(([path, { dev }]) => path !== '' && dev !== true);
}

/**
 * Returns the licences of a package and of the code that it vendors, such as LevelDB.
 * @param {string} folder
 */
function licenceTexts(folder) {
  const files = filesIn(folder).filter((path) => !path.startsWith('node_modules'));
  const read = (/** @type {string} */ path) => readFileSync(join(folder, path), 'utf8');
  const licences = files.filter((path) => /^(licen[cs]e|copying|notice)/i.test(basename(path)));
  if (licences.length > 0) return licences.map(read).join('\n');
  const section = /^#+ licen[cs]e.*/ims.exec(files.includes('README.md') ? read('README.md') : '');
  if (section === null) throw new Error(`${folder} has no licence text, so it cannot be shipped. Replace the package.`);
  return section[0];
}
