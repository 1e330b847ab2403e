/**
 * The steps that let `npm test`, `npm start` and the other scripts work in a fresh clone: check Node, install, build.
 * This file runs before anything is built, so it is plain JavaScript with JSDoc types.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { restorePackages, storePackages } from './package-cache.js';

/** The root of the repository. */
export const root = fileURLToPath(new URL('../..', import.meta.url));

/** The oldest major version of Node that runs Fencepost. */
export const NODE_MAJOR = 26;

/** npm writes this file last, so it marks a complete installation. */
const INSTALLED = 'node_modules/.package-lock.json';

/** TypeScript 7. The package `typescript` is version 6, which stays for the tools and tests that use its API. */
const COMPILER = 'node_modules/@typescript/native/bin/tsc';
const COMMAND = 'dist/cli/main.js';

/** The build info files of the projects in `src`. The compiler writes each one after the project's output. */
const BUILD_RECORDS = ['pure', 'dashboard', 'node'].map((project) => `dist/.tsbuild/${project}.tsbuildinfo`);

/** The files of the dashboard that the compiler does not produce. */
const DASHBOARD_FILES = 'src/server/dashboard/static';

/** `scripts/build/commonjs.js` writes this file last, so it marks a complete build. */
export const COMMONJS_RECORD = 'dist/cjs/package.json';

/** The package of servers and drivers that only tests need, with a lock file of its own. */
const SERVERS = 'test/support/third-party';

/**
 * When a file was last written, in milliseconds since 1970; 0 when it does not exist.
 * @param {string} path relative to the root
 * @returns {number}
 */
function writtenAt(path) {
  return statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/**
 * Runs a command with its output passed through. Exits this process if the command fails.
 * @param {string} what the name of the step in the error message
 * @param {string} command
 * @param {readonly string[]} args
 */
function step(what, command, args) {
  const { status, error } = spawnSync(command, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] });
  if (status === 0) return;
  console.error(`${what} failed${error === undefined ? '' : `: ${error.message}`}`);
  process.exit(1);
}

/**
 * Returns the program and the arguments that run npm. On Windows, npm is a batch file, which only a shell can start.
 * @param {readonly string[]} args words that need no quotes
 * @returns {[string, string[]]}
 */
export function npm(args) {
  return process.platform === 'win32' ? ['cmd.exe', ['/d', '/c', 'npm', ...args]] : ['npm', [...args]];
}

/**
 * Returns the program and the arguments that run `npm ci`, and that end it at once on Ctrl-C.
 * @param {readonly string[]} flags
 * @returns {[string, string[]]}
 */
function cleanInstall(flags) {
  const command = npm(['ci', '--no-audit', '--no-fund', ...flags]).flat();
  return [process.execPath, [join(root, 'scripts/build/interruptible.js'), ...command]];
}

/** Exits with a message if Node is too old to run Fencepost. */
export function checkNode() {
  if (parseInt(process.versions.node) >= NODE_MAJOR) return;
  console.error(
    `Fencepost needs Node ${NODE_MAJOR} or newer; this is ${process.versions.node}. Install a newer Node and try again.`,
  );
  process.exit(1);
}

/**
 * Whether TypeScript is installed.
 * @returns {boolean}
 */
export function hasCompiler() {
  return existsSync(join(root, COMPILER));
}

/** Installs the packages of package-lock.json unless they are installed. */
export function install() {
  if (hasCompiler() && writtenAt(INSTALLED) >= writtenAt('package-lock.json')) return;
  console.log('Installing packages (npm ci) …');
  installLocked();
}

/** Installs the packages that build the manual's site, unless they are installed. */
export function installSiteTools() {
  if (writtenAt(join('site', INSTALLED)) >= writtenAt('site/package-lock.json')) return;
  console.log('Installing the tools for the site (npm ci --prefix site) …');
  installLocked('--prefix', 'site');
}

/** @param {...string} flags further flags for `npm ci` */
function installLocked(...flags) {
  step(
    'npm ci',
    ...cleanInstall([
      ...flags,
      // No package needs its install script, so no C++ compiler is needed. It also keeps `postprepare` from building.
      '--ignore-scripts',
      // The calling npm command exports its settings as environment variables. These two must not apply here.
      '--include=dev',
      '--dry-run=false',
    ]),
  );
}

/**
 * Installs the packages of `test/support/third-party`. Returns whether that succeeded.
 * Otherwise the tests that need them are skipped with a message.
 * @returns {boolean}
 */
export function installServers() {
  if (writtenAt(join(SERVERS, INSTALLED)) >= writtenAt(join(SERVERS, 'package-lock.json'))) return true;
  if (restorePackages(join(root, SERVERS))) return true;
  console.log(`Installing servers for tests (npm ci --prefix ${SERVERS}) …`);
  const { status } = spawnSync(...cleanInstall([]), { cwd: join(root, SERVERS), stdio: 'inherit' });
  if (status === 0) storePackages(join(root, SERVERS));
  return status === 0;
}

/**
 * Compiles `src` into `dist` incrementally, and updates the command's bundle and the CommonJS build. The type check is
 * optional because it is slow and does not change the output. The compiler records a skipped check as pending, so a
 * later `tsc -b` still checks every file.
 * @param {{ readonly typeCheck?: boolean }} [options]
 */
export function build({ typeCheck = false } = {}) {
  if (typeCheck || sourcesChanged()) console.log('Building Fencepost (tsc) …');
  step('tsc -b src', process.execPath, [join(root, COMPILER), '-b', 'src', ...(typeCheck ? [] : ['--noCheck'])]);
  for (const name of readdirSync(join(root, DASHBOARD_FILES))) {
    const [from, to] = [join(DASHBOARD_FILES, name), join('dist/server/dashboard', name)];
    if (writtenAt(to) < writtenAt(from)) copyFileSync(join(root, from), join(root, to));
  }
  recordCommit(root);
  const inputs = [...BUILD_RECORDS, 'package.json', 'scripts/build/bundle-command.js', 'scripts/build/commonjs.js'];
  if (writtenAt(COMMONJS_RECORD) >= Math.max(...inputs.map(writtenAt))) return;
  step("The command's bundle", process.execPath, ['scripts/build/bundle-command.js']);
  // npx runs this file as a program, and the compiler does not make it executable.
  chmodSync(join(root, COMMAND), 0o755);
  step('The CommonJS build', process.execPath, ['scripts/build/commonjs.js']);
}

/**
 * Records this clone's commit for `fencepost version`. Without git or a clone, nothing is recorded.
 * @param {string} target the root of this repository or of a copy
 */
export function recordCommit(target) {
  // Git would otherwise describe a repository that merely contains this folder.
  if (!existsSync(join(root, '.git'))) return;
  const { status, stdout } = spawnSync('git', ['describe', '--always', '--dirty', '--abbrev=40', '--exclude=*'], {
    cwd: root,
  });
  if (status !== 0) return;
  mkdirSync(join(target, 'dist'), { recursive: true });
  writeFileSync(join(target, 'dist/commit.txt'), stdout);
}

/**
 * Whether a source file is newer than the last build. Only the progress line depends on this estimate.
 * @returns {boolean}
 */
function sourcesChanged() {
  const builtAt = Math.max(...BUILD_RECORDS.map(writtenAt));
  const names = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' });
  return names.some((name) => name.endsWith('.ts') && writtenAt(join('src', name)) > builtAt);
}

/**
 * Installs every package whose types the checks read, or exits. Without those types, the linter reports false errors, and
 * its fixes break correct code.
 */
export function installForChecks() {
  if (!installServers()) process.exit(1);
  // The BullMQ example has its own dependencies, so that `npm start` and `npm test` need not install them.
  const example = spawnSync(...npm(['install', '--prefix', 'examples/bullmq']), { cwd: root, stdio: 'inherit' });
  if (example.status !== 0) process.exit(1);
  installSiteTools();
}
