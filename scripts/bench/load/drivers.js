/** A driver is the program of a load process. There is one for each language. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../build/prepare.js';
import { importTestModule } from '../builds.js';
import { versionOf } from '../processes.js';

/**
 * @typedef {object} Driver
 * @property {readonly string[]} command
 * @property {string} [recipe] chooses among the clients in `go/main.go`
 * @property {string} [version] that of the language
 */

/**
 * @param {string} build the directory of a built package
 * @returns {Driver}
 */
export function nodeDriver(build) {
  return { command: [process.execPath, join(import.meta.dirname, 'child.js'), build] };
}

/**
 * Compiles the driver, or throws an error that says what is missing.
 * @param {string} recipe
 * @param {string} build the package whose Go client is linked
 * @returns {Driver}
 */
export function goDriver(recipe, build = root) {
  const { program, version } = buildGo('load', build);
  return { command: [program], recipe, version };
}

/**
 * Whether a build's Go client calls the HTTP API, as those before 0.9.0 do.
 * @param {string} build
 */
export function goCallsApi(build) {
  return existsSync(join(build, 'clients/go/connect.go'));
}

/**
 * Compiles a program of the folder `go`, or throws an error that says what is missing.
 * @param {'load' | 'delay'} name
 */
export function buildGo(name, build = root) {
  const cwd = join(import.meta.dirname, 'go');
  const go = (/** @type {string[]} */ ...args) => {
    const env = { ...process.env, GOWORK: 'off' };
    const { error, status, stdout, stderr } = spawnSync('go', args, { cwd, env, encoding: 'utf8' });
    if (error) throw new Error('Go is missing (put Go 1.27 or later on the path)');
    if (status !== 0) throw new Error(`go ${args[0]} failed: ${stderr.trim()}`);
    return stdout.trim();
  };
  const client = clientFolder(build, 'clients/go');
  const home = join(root, '.cache/bench', createHash('sha256').update(build).digest('hex').slice(0, 16));
  const [program, modfile] = [join(home, name), join(home, 'go.mod')];
  mkdirSync(home, { recursive: true });
  for (const file of ['go.mod', 'go.sum']) copyFileSync(join(cwd, file), join(home, file));
  go('mod', 'edit', `-replace=fencepost.invalid/fencepost=${client}`, modfile);
  go('build', '-buildvcs=false', '-modfile', modfile, '-o', program, name === 'load' ? '.' : `./${name}`);
  return { program, version: go('env', 'GOVERSION') };
}

/**
 * Uses the cached environment of the tests, so every build gets the same libraries. Throws if Python is missing.
 * @param {string} build the package whose Python client runs
 * @returns {Promise<Driver>}
 */
export async function pythonDriver(build, program = 'child.py') {
  const source = clientFolder(build, 'clients/python/src');
  const { output, pythonMissing, pythonWith } = await importTestModule('suites/clients/python/environment.ts');
  if (pythonMissing !== undefined) throw new Error(`the client ${pythonMissing}`);
  const python = await pythonWith();
  return {
    command: ['env', `PYTHONPATH=${source}`, python, '-B', join(import.meta.dirname, program)],
    version: (await output([python, '--version'], root)).trim(),
  };
}

/**
 * Uses the cached build of the tests, but a JVM with default options. Throws if Java is missing.
 * @param {string} build the package whose Java client runs
 * @returns {Promise<Driver>}
 */
export async function javaDriver(build) {
  clientFolder(build, 'clients/java');
  const { javaCommand, javaMissing } = await importTestModule('suites/clients/java/toolchain.ts');
  if (javaMissing !== undefined) throw new Error(javaMissing);
  // The program is in the first folder of this build's class path. It must hide the other build's older program.
  const classPath = `${(await javaCommand()).at(-1).split(':')[0]}:${(await javaCommand(build)).at(-1)}`;
  return {
    command: ['java', '-XX:-UsePerfData', '-cp', classPath, 'dev.fencepost.bench.Load'],
    version: `Java ${versionOf(['java', '--version'], 'java is missing')}`,
  };
}

/**
 * @param {string} build
 * @param {string} path
 */
function clientFolder(build, path) {
  if (!existsSync(join(build, path))) throw new Error(`that build has no ${path}`);
  return join(build, path);
}
