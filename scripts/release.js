/**
 * `npm run release [-- FOLDER]`: writes the tarball, the wheel, the chart and their checksums into a new folder, by
 * default `release/VERSION`. It publishes nothing. It uses the `helm` in FENCEPOST_KUBERNETES_BIN, or else the one on
 * the PATH.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { version } from './package-version.js';
import { checkNode, install, root } from './prepare.js';

const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
const TOOLS = [
  { program: 'git', args: ['rev-parse'], remedy: 'Install git, and build the release in a clone.' },
  { program: 'python3', args: ['-m', 'pip', '--version'], remedy: 'Install Python 3.10 or newer, with pip.' },
  { program: HELM, args: ['version'], remedy: 'Install Helm, or name its folder in FENCEPOST_KUBERNETES_BIN.' },
];

checkNode();
const target = targetFolder();
checkPrerequisites();
install();

// Without a handler, a signal would skip the removal of the temporary folders.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
const source = temporaryFolder(join(tmpdir(), 'fencepost-release-'));
copySources(source);
// The folder gets its name only when it is complete. A sibling is on the same file system, so the rename is atomic.
const partial = join(temporaryFolder(`${target}.partial-`), version);
mkdirSync(partial);
buildArtefacts(source, partial);
const sums = checksums(partial);
writeFileSync(join(partial, 'SHA256SUMS'), sums);
renameSync(partial, target);
console.log(`${sums}Fencepost ${version} is in ${target}`);

/**
 * Parses the command line. Exits with code 2 if it is invalid.
 * @returns {string}
 */
function targetFolder() {
  const [folder = join(root, 'release', version), ...rest] = process.argv.slice(2);
  // npm runs scripts in the root, and names the caller's directory in INIT_CWD.
  if (rest.length === 0 && !folder.startsWith('-')) return resolve(process.env['INIT_CWD'] ?? '', folder);
  console.error('usage: npm run release -- [FOLDER]');
  process.exit(2);
}

/** Exits with a message if a tool is missing, the folder exists, or a copy of the version is stale. */
function checkPrerequisites() {
  const missing = TOOLS.filter(({ program, args }) => spawnSync(program, args, { cwd: root }).status !== 0);
  const problems = missing.map(({ program, args, remedy }) => `\`${program} ${args.join(' ')}\` failed. ${remedy}`);
  if (existsSync(target)) problems.push(`${target} already exists. Delete it, or name another folder.`);
  if (problems.length > 0) fail(problems.join('\n'));
  run(root, process.execPath, 'scripts/version.js');
}

/**
 * Copies the files that git does not ignore. The checkout itself may hold stale output, such as the compiled form of a
 * deleted source file.
 * @param {string} to
 */
function copySources(to) {
  for (const path of run(root, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0')) {
    const isFile = lstatSync(join(root, path), { throwIfNoEntry: false })?.isFile() ?? false;
    if (isFile) cpSync(join(root, path), join(to, path));
  }
  symlinkSync(join(root, 'node_modules'), join(to, 'node_modules'));
}

/**
 * @param {string} from a copy of the sources
 * @param {string} to
 */
function buildArtefacts(from, to) {
  console.log('Building the chart …');
  run(from, HELM, 'package', 'cluster/chart', '--destination', to);
  // Helm and npm choose the same file name.
  renameSync(join(to, `fencepost-${version}.tgz`), join(to, `fencepost-chart-${version}.tgz`));

  console.log('Building the wheel …');
  run(from, 'python3', '-m', 'pip', 'wheel', '--no-deps', '--wheel-dir', to, './clients/python');

  console.log('Building the tarball …');
  // The `prepack` script would reinstall the linked node_modules. `postprepare` only builds.
  run(from, process.execPath, 'scripts/postprepare.js');
  run(from, 'npm', 'pack', '--ignore-scripts', '--dry-run=false', '--loglevel=error', '--pack-destination', to);
}

/**
 * Returns the checksums of a folder's files, in the format of `sha256sum`.
 * @param {string} folder
 * @returns {string}
 */
function checksums(folder) {
  let lines = '';
  for (const name of readdirSync(folder).sort()) {
    const bytes = readFileSync(join(folder, name));
    lines += `${createHash('sha256').update(bytes).digest('hex')}  ${name}\n`;
  }
  return lines;
}

/**
 * Creates a folder that is removed when this process exits.
 * @param {string} prefix
 * @returns {string}
 */
function temporaryFolder(prefix) {
  mkdirSync(dirname(prefix), { recursive: true });
  const folder = mkdtempSync(prefix);
  process.on('exit', () => {
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

/**
 * Runs a program and returns its standard output. If it fails, prints all its output and exits.
 * @param {string} cwd
 * @param {string} program
 * @param {...string} args
 * @returns {string}
 */
function run(cwd, program, ...args) {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
  if (status !== 0) fail(`\`${program} ${args.join(' ')}\` failed:\n${error?.message ?? (stdout + stderr).trim()}`);
  return stdout;
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`${message}\nNo release was written.`);
  process.exit(1);
}
