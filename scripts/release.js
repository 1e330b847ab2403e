/**
 * `npm run release -- [FOLDER] [--runtime NODE]`: writes the artefacts that CONTRIBUTING.md lists into a new folder, by
 * default `release/VERSION`. It publishes nothing. It uses the `helm` in FENCEPOST_KUBERNETES_BIN, or else the one on
 * the PATH. The server's default runtime is the `node` in FENCEPOST_NODE_24_BIN, or else the running one.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { version } from './package-version.js';
import { checkNode, install, installSiteTools, recordCommit, root } from './prepare.js';
import { filesIn } from './release/files.js';
import { buildGoProxy } from './release/go-proxy.js';
import { buildMavenRepository, hasJavaToolchain } from './release/maven.js';
import { writeRuntime } from './release/runtime.js';
import { buildServerWheel } from './release/server-wheel.js';
import { buildServerArchive, SERVER } from './release/server.js';
import { buildSite } from './site/build.js';

const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
const TOOLS = [
  { program: 'git', args: ['rev-parse'], remedy: 'Install git, and build the release in a clone.' },
  { program: 'python3', args: ['-m', 'pip', '--version'], remedy: 'Install Python 3.10 or newer, with pip.' },
  { program: HELM, args: ['version'], remedy: 'Install Helm, or name its folder in FENCEPOST_KUBERNETES_BIN.' },
];

/**
 * What this release lacks. These lines come last, where they are seen.
 * @type {string[]}
 */
const warnings = [];

checkNode();
const { target, runtime } = options();
checkPrerequisites();
install();
installSiteTools();

// Without a handler, a signal would skip the removal of the temporary folders.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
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

/** Parses the command line. Exits with code 2 if it is invalid. */
function options() {
  // npm runs scripts in the root, and names the caller's directory in INIT_CWD.
  const absolute = (/** @type {string} */ path) => resolve(process.env['INIT_CWD'] ?? '', path);
  try {
    const { values, positionals } = parseArgs({ options: { runtime: { type: 'string' } }, allowPositionals: true });
    const [folder = join(root, 'release', version), ...rest] = positionals;
    if (rest.length > 0) throw new Error('A release has only one folder.');
    return { target: absolute(folder), runtime: values.runtime === undefined ? undefined : absolute(values.runtime) };
  } catch (error) {
    console.error(`${messageOf(error)}\nusage: npm run release -- [FOLDER] [--runtime NODE]`);
    process.exit(2);
  }
}

/**
 * Creates the server's folder with its runtime. An unusable runtime fails the release only if `--runtime` names it.
 * @returns {string | undefined} the folder, unless the server is left out
 */
function startServerFolder() {
  const folder = join(temporaryFolder(join(tmpdir(), 'fencepost-server-')), SERVER);
  const node24 = process.env['FENCEPOST_NODE_24_BIN'];
  const node = runtime ?? (node24 === undefined ? process.execPath : join(node24, 'node'));
  const remedy = 'On Linux, name the bin/node of an official or conda-forge Node 24 with --runtime.';
  try {
    const bundled = writeRuntime(node, join(folder, 'runtime')).version;
    if (parseInt(bundled) < 24)
      warnings.push(`The server has Node ${bundled}. Node 24 is faster, and SQLite needs 22.13 or newer. ${remedy}`);
    return folder;
  } catch (error) {
    if (runtime !== undefined) fail(`${messageOf(error)} ${remedy}`);
    warnings.push(`The server archive and its wheel are LEFT OUT. ${messageOf(error)} ${remedy}`);
    return undefined;
  }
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
  for (const packages of ['node_modules', 'site/node_modules']) symlinkSync(join(root, packages), join(to, packages));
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
  } else warnings.push('The Maven repository is LEFT OUT. It needs Maven and JDK 17 or newer.');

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

/** @param {unknown} error */
function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`${message}\nNo release was written.`);
  process.exit(1);
}
