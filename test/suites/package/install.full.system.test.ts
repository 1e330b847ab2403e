/**
 * Installs the working tree as a user would, with npm's default settings, and runs a cluster from each installation.
 * Everything is built in a temporary git repository, because other tests use `dist`. Needs git and the npm registry.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { DevCluster, warningsIn, writeNodeConfigs } from '../../support/processes/dev-cluster.js';
import { ROOT } from '../../support/processes/package.js';
import { commitWorkingTree, withoutToolSettings } from './clone.js';
import { releaseMissing } from './release-tools.js';

const TIMEOUT_MS = 900_000;
const MANUAL = readFileSync(join(ROOT, 'docs/start/install.md'), 'utf8');

const env = withoutToolSettings(process.env);

const TAKE_LEASE = `import { connect } from 'fencepost';
const client = connect({ endpoints: process.argv[1].split(',') });
await client.withLease('by/import', { ttlMs: 60_000 }, (lease) => console.log(String(lease.token)));
await client.close();`;

let home: string;
let clone: string;
let gitUrl: string;

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'fencepost-install-'));
  clone = join(home, 'fencepost');
  gitUrl = `git+${pathToFileURL(clone).href}`;
  await commitWorkingTree(clone);
}, TIMEOUT_MS);

afterAll(() => {
  rmSync(home, { recursive: true, force: true });
}, TIMEOUT_MS);

/** Runs a program to its end. Rejects with its output if it fails. */
function run(cwd: string, program: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
  return execute(program, args, { cwd, env, timeout: TIMEOUT_MS });
}

function newDirectory(): string {
  return mkdtempSync(join(home, 'user-'));
}

/** Starts three nodes with the installed `command`, takes a lease with it, calls `use`, and stops the nodes. */
async function withCluster(command: string, use?: (endpoints: string) => Promise<void>): Promise<void> {
  const cwd = newDirectory();
  await writeNodeConfigs(join(cwd, 'config'), cwd, 3);
  await using cluster = new DevCluster(command, ['dev', '--config-dir', 'config'], { cwd, env });
  const endpoints = await cluster.endpoints();
  const granted = await run(cwd, command, 'acquire', 'by/command', '--json', '--endpoints', endpoints);
  expect(JSON.parse(granted.stdout)).toMatchObject({ lease: { token: expect.stringMatching(/^\d{16}$/) as string } });
  await use?.(endpoints);
  const { code, stdout, stderr } = await cluster.end('SIGINT');
  expect({ code, stderr, warnings: warningsIn(stdout) }).toEqual({ code: 0, stderr: '', warnings: [] });
}

/** Installs `source` into a new project and uses it. Returns the directory of the installed package. */
async function checkLocalInstall(source: string): Promise<string> {
  const project = newDirectory();
  writeFileSync(join(project, 'package.json'), '{}');
  await run(project, 'npm', 'install', source);
  await withCluster(join(project, 'node_modules/.bin/fencepost'), async (endpoints) => {
    const { stdout } = await run(project, process.execPath, '--input-type=module', '--eval', TAKE_LEASE, endpoints);
    expect(stdout).toMatch(/^\d{16}\n$/);
  });
  return join(project, 'node_modules/fencepost');
}

/** Installs `tarball`, a path relative to `cwd`, into a temporary global prefix and uses it. */
async function checkGlobalInstall(cwd: string, tarball: string): Promise<void> {
  const prefix = newDirectory();
  mkdirSync(join(prefix, 'lib'));
  await run(cwd, 'npm', 'install', '--global', '--prefix', prefix, tarball);
  await withCluster(join(prefix, 'bin/fencepost'));
  // Outside any project, the command gets as far as connecting, so it has found its own drivers.
  for (const scheme of ['postgres', 'mysql', 'redis']) {
    const show = run(prefix, join(prefix, 'bin/fencepost'), 'fence', 'show', '--at', `${scheme}://127.0.0.1:1/0`);
    await expect(show).rejects.toThrow(/NO_CONNECTION/);
  }
}

// The quick starts install a git URL into a project.
describe('a git URL', { timeout: TIMEOUT_MS }, () => {
  // `npm install --global GIT_URL` leaves a broken link: https://github.com/npm/cli/issues/9406.
  it('installs globally through `npm pack`, as the manual says', async () => {
    expect(MANUAL).toContain('npm install --global "$(npm pack --silent git+');
    const cwd = newDirectory();
    const { stdout } = await run(cwd, 'npm', 'pack', '--silent', gitUrl);
    await checkGlobalInstall(cwd, stdout.trim());
  });
});

// These tests share one clone, so that it is installed and fully built only once.
describe('a fresh clone', { timeout: TIMEOUT_MS }, () => {
  const EDIT = 'EDITED_AFTER_THE_FIRST_BUILD';
  let firstStart: { stdout: string; stderr: string };
  let builtByNpxOrIgnoreScripts: boolean;
  let tarball: string;

  beforeAll(async () => {
    await writeNodeConfigs(join(clone, 'cluster/local'), '.fencepost', 3);
    await using cluster = new DevCluster('npm', ['start'], { cwd: clone, env });
    await cluster.endpoints();
    firstStart = await cluster.end('SIGINT');

    appendFileSync(join(clone, 'src/cli/entry.ts'), `process.env['${EDIT}'] = '1';\n`);
    await run(clone, 'npx', 'fencepost', '--help');
    await run(clone, 'npm', 'pack', '--ignore-scripts', '--dry-run');
    builtByNpxOrIgnoreScripts = hasEdit(clone);

    // Scripts rely on the file name being all of standard output.
    tarball = join(clone, (await run(clone, 'npm', 'pack', '--silent')).stdout.trim());
  }, TIMEOUT_MS);

  function hasEdit(packageDirectory: string): boolean {
    return readFileSync(join(packageDirectory, 'dist/command/entry.cjs'), 'utf8').includes(EDIT);
  }

  it('shows progress in `npm start`, then the endpoints, and no warning', () => {
    const { stdout, stderr } = firstStart;
    expect(stdout).toMatch(/^Installing packages[^]*^Building Fencepost[^]*^Starting 3 nodes[^]*^clients /m);
    expect(warningsIn(`${stdout}${stderr}`)).toEqual([]);
  });

  it('compiles no native code', () => {
    const paths = readdirSync(join(clone, 'node_modules'), { recursive: true, encoding: 'utf8' });
    expect(existsSync(join(clone, 'node_modules/classic-level/binding.gyp'))).toBe(true);
    // node-gyp writes this file before it compiles anything.
    expect(paths.filter((path) => path.endsWith('build/config.gypi'))).toEqual([]);
  });

  it('does not build for `npx fencepost` or `npm pack --ignore-scripts`', () => {
    expect(builtByNpxOrIgnoreScripts).toBe(false);
  });

  it('packs the current sources into a tarball that installs into a project', async () => {
    expect(hasEdit(await checkLocalInstall(tarball))).toBe(true);
  });

  it('releases the files of `npm pack`, without stale build output', async (context) => {
    if (releaseMissing !== undefined) context.skip(releaseMissing);
    writeFileSync(join(clone, 'dist/deleted-source.js'), '');
    await run(clone, 'npm', 'run', 'release');
    const [version = ''] = readdirSync(join(clone, 'release'));
    const list = async (file: string): Promise<string> => (await run(clone, 'tar', '-tzf', file)).stdout;
    expect(await list(`release/${version}/fencepost-${version}.tgz`)).toBe(await list(tarball));
  });

  it('packs a tarball that installs globally', async () => {
    await checkGlobalInstall(home, tarball);
  });
});
