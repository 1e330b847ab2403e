/**
 * `npm run release -- [FOLDER] [--runtime NODE]`: writes the artefacts that CONTRIBUTING.md lists into a new folder, by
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
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { version } from '../build/package-version.js';
import { checkNode, install, installSiteTools, recordCommit, root } from '../build/prepare.js';
import { messageOf, readCommandLine } from './command-line.js';
import { filesIn, temporaryFolder } from './files.js';
import { buildGoProxy } from './go-proxy.js';
import { buildMavenRepository, hasJavaToolchain } from './maven.js';
import { buildServerWheel } from './server-wheel.js';
import { buildServerArchive, SERVER, writeServerRuntime } from './server.js';
import { buildSite } from '../docs/site/build.js';

const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
const TOOLS = [
  { program: 'git', args: ['rev-parse'], remedy: 'Install git, and build the release in a clone.' },
  { program: 'python3', args: ['-m', 'pip', '--version'], remedy: 'Install Python 3.15, with pip.' },
];

/**
 * What this release lacks. These lines come last, where they are seen.
 * @type {string[]}
 */
const warnings = [];

checkNode();
const { folder: target = join(root, 'release', version), runtime } = readCommandLine('release', { hasRuntime: true });
checkPrerequisites();
install();
installSiteTools();

const server = startServerFolder();
const source = temporaryFolder(join(tmpdir(), 'fencepost-release-'));
copySources(source);
recordCommit(source);
// The folder gets its name only when it is complete. A sibling is on the same file system, so the rename is atomic.
const partial = join(temporaryFolder(`${target}.partial-`), version);
mkdirSync(partial);
try {
  buildArtefacts(source, partial);
} catch (error) {
  fail(messageOf(error));
}
// The build is synchronous, so the handler of a signal can run only now.
await setTimeout(50);
const sums = checksums(partial);
writeFileSync(join(partial, 'SHA256SUMS'), sums);
renameSync(partial, target);
console.log(`${sums.replace(/^.*\/.*\n/gm, '')}Fencepost ${version} is in ${target}`);
for (const warning of warnings) console.error(`WARNING: ${warning}`);

/**
 * Creates the server's folder with its runtime. An unusable runtime fails the release only if `--runtime` names it.
 * @returns {string | undefined} the folder, unless the server is left out
 */
function startServerFolder() {
  const folder = join(temporaryFolder(join(tmpdir(), 'fencepost-server-')), SERVER);
  try {
    warnings.push(...writeServerRuntime(folder, runtime, { needsLicence: true }));
    return folder;
  } catch (error) {
    if (runtime !== undefined) fail(messageOf(error));
    warnings.push(`The server archive and its wheel are LEFT OUT. ${messageOf(error)}`);
    return undefined;
  }
}

/** Exits with a message if a tool is missing, the folder exists, or a copy of the version is stale. */
function checkPrerequisites() {
  const missing = TOOLS.filter(({ program, args }) => spawnSync(program, args, { cwd: root }).status !== 0);
  const problems = missing.map(({ program, args, remedy }) => `\`${program} ${args.join(' ')}\` failed. ${remedy}`);
  if (existsSync(target)) problems.push(`${target} already exists. Delete it, or name another folder.`);
  if (problems.length > 0) fail(problems.join('\n'));
  run(root, process.execPath, 'scripts/release/version.js');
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
  for (const packages of ['node_modules', 'site/node_modules']) symlinkSync(join(root, packages), join(to, packages));
}

/**
 * @param {string} from a copy of the sources
 * @param {string} to
 */
function buildArtefacts(from, to) {
  if (spawnSync(HELM, ['version']).status === 0) {
    console.log('Building the chart …');
    run(from, HELM, 'package', 'cluster/chart', '--destination', to);
    // Helm and npm choose the same file name.
    renameSync(join(to, `fencepost-${version}.tgz`), join(to, `fencepost-chart-${version}.tgz`));
  } else warnings.push('The chart is LEFT OUT. Install Helm, or name its folder in FENCEPOST_KUBERNETES_BIN.');

  console.log('Building the wheel …');
  run(from, 'python3', '-m', 'pip', 'wheel', '--no-deps', '--wheel-dir', to, './clients/python');

  console.log('Building the tarball …');
  // The `prepack` script would reinstall the linked node_modules. `postprepare` only builds.
  run(from, process.execPath, 'scripts/build/postprepare.js');
  run(from, 'npm', 'pack', '--ignore-scripts', '--dry-run=false', '--loglevel=error', '--pack-destination', to);

  console.log('Building the client package …');
  run(from, process.execPath, 'scripts/release/client-package.js', to);

  console.log('Building the Go proxy folder …');
  buildGoProxy(from, to);

  if (server !== undefined) {
    console.log('Building the server archive and its wheel …');
    buildServerArchive(from, server, to);
    buildServerWheel(server, to);
  }

  // The other artefacts need no Java, so a missing or outdated toolchain must not prevent them.
  if (hasJavaToolchain()) {
    console.log('Building the Maven repository …');
    buildMavenRepository(from, to);
  } else warnings.push('The Maven repository is LEFT OUT. It needs Maven 3.10 and JDK 25, or newer ones.');

  console.log('Building the site …');
  buildSite(from, join(to, 'site'));
}

/**
 * Returns the checksums of a folder's files, in the format of `sha256sum`.
 * @param {string} folder
 * @returns {string}
 */
function checksums(folder) {
  let lines = '';
  for (const name of filesIn(folder)) {
    const bytes = readFileSync(join(folder, name));
    lines += `${createHash('sha256').update(bytes).digest('hex')}  ${name}\n`;
  }
  return lines;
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
