/** Runs `npm run pack:server` and `npm run pack:client` in a fresh clone, without the other tools of a release. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { commitWorkingTree, withoutToolSettings } from './clone.js';
import { archiveMissing, pathWithout, RUNTIME } from './release-tools.js';

const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
const OTHER_TOOLS = ['git', 'helm', 'python', 'python3', 'java', 'mvn', 'go', 'gcc', 'make'];
const SLOW = { timeout: 600_000 };

let home: string;
let clone: string;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'fencepost pack ')));
  clone = join(home, 'clone');
  await commitWorkingTree(clone);
  env = { ...withoutToolSettings(process.env), PATH: pathWithout(home, OTHER_TOOLS) };
  return () => {
    rmSync(home, { recursive: true });
  };
}, 120_000);

/** Runs an npm script in the clone, and returns the last line of its output. */
async function npmRun(script: string, ...args: string[]): Promise<string> {
  const { stdout } = await execute('npm', ['run', script, '--', ...args], { cwd: clone, env, ...SLOW });
  return stdout.trim().split('\n').at(-1) ?? '';
}

it('pack:server rejects a runtime that is not Node.js, and leaves nothing behind', async () => {
  const folder = join(home, 'rejected');
  await expect(npmRun('pack:server', folder, '--runtime', '/bin/true')).rejects.toThrow(/cannot be bundled.*--runtime/);
  expect(readdirSync(folder)).toEqual([]);
});

it('pack:server writes an archive that runs, and prints its path', SLOW, async (context) => {
  if (archiveMissing !== undefined) context.skip(archiveMissing);
  const server = `fencepost-${version}-linux-${process.arch}`;
  const archive = await npmRun('pack:server', '--runtime', RUNTIME);
  expect(archive).toBe(join(clone, 'release', `${server}.tar.gz`));
  expect(readdirSync(join(clone, 'release'))).toEqual([`${server}.tar.gz`]);
  await execute('tar', ['-xzf', archive, '-C', home]);
  expect((await execute(join(home, server, 'bin/fencepost'), ['--version'])).stdout).toBe(`${version}\n`);
});

it(
  'pack:server bundles an official Node without its licence, and says what the archive needs and lacks',
  SLOW,
  async (context) => {
    if (archiveMissing !== undefined) context.skip(archiveMissing);
    const { stdout: libraries } = await execute('ldd', [process.execPath]);
    context.skip(
      !libraries.includes('libatomic') || libraries.includes('libnode'),
      'needs an official build of Node 26',
    );
    // Not every installation keeps the licence of the official archive.
    const prefix = join(home, 'official');
    cpSync(process.execPath, join(prefix, 'bin/node'));
    const args = ['run', 'pack:server', '--', join(prefix, 'archive'), '--runtime', join(prefix, 'bin/node')];
    const { stderr } = await execute('npm', args, { cwd: clone, env, ...SLOW });
    expect(stderr).toMatch(/WARNING: .* needs libatomic on each host/);
    expect(stderr).toMatch(/WARNING: The archive lacks the licence of Node\.js/);
    expect(readdirSync(join(prefix, 'archive'))).toHaveLength(1);
  },
);

it('pack:client writes the package into a new folder, and prints its path', SLOW, async () => {
  const tarball = await npmRun('pack:client', '../packages');
  expect(tarball).toBe(join(home, 'packages', `fencepost-client-${version}.tgz`));
  expect((await execute('tar', ['-tzf', tarball])).stdout).toContain('package/dist/client/index.js\n');
});
