/** Packs `fencepost-client` from the checkout's build, and installs it into an empty project. */
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { UserProject } from '../../support/snippets.js';

const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { exports: object };
const GUARDS = Object.keys(exports).filter((path) => path.startsWith('./guard/'));
const EXPORTS = ['.', './opentelemetry', ...GUARDS].map((path) => join('fencepost-client', path));
const SQL_FILES = EXPORTS.filter((name) => name.endsWith('.sql'));
const MODULES = EXPORTS.filter((name) => !name.endsWith('.sql'));

/** Without this flag, `require` loads the ES modules too. */
const COMMONJS = '--no-experimental-require-module';

let project: UserProject;
let installedPackages: number;

async function output(program: string, ...args: string[]): Promise<string> {
  return (await execute(program, args, { cwd: project.home })).stdout;
}

beforeAll(async () => {
  project = await UserProject.create();
  const modules = join(project.home, 'node_modules');
  rmSync(modules, { recursive: true });
  const tarball = await output(process.execPath, join(ROOT, 'scripts/release/client-package.js'), '.');
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--json', '--loglevel=error'];
  const report = await output('npm', 'install', ...flags, `./${tarball.trim()}`, '@types/node@20');
  installedPackages = (JSON.parse(report) as { added: number }).added;
  // A user of the listener installs this optional peer.
  symlinkSync(join(ROOT, 'node_modules/@opentelemetry'), join(modules, '@opentelemetry'));
  return () => project[Symbol.asyncDispose]();
}, 300_000);

it('installs at most 40 packages', () => {
  expect(installedPackages).toBeLessThanOrEqual(40);
});

it('has the client and every guard as an ES module and as CommonJS, and the SQL files', async () => {
  const code = `for (const name of ${JSON.stringify(SQL_FILES)}) require.resolve(name);
    for (const name of ${JSON.stringify(MODULES)})
      import(name).then((imported) => console.log(Object.keys(imported).every((key) => key in require(name))));`;
  expect(await output(process.execPath, COMMONJS, '--eval', code)).toBe('true\n'.repeat(MODULES.length));
});

it('has complete types in both forms', { timeout: 300_000 }, async () => {
  const code = MODULES.map((name, at) => `export * as module${at} from '${name}';\n`).join('');
  const files = ['all.mts', 'all.cts'];
  for (const file of files) writeFileSync(join(project.home, file), code);
  // --skipLibCheck would hide a missing declaration file.
  const flags = '--noEmit --strict --module node16 --lib es2023 --types node --skipDefaultLibCheck'.split(' ');
  expect(await output(join(ROOT, 'node_modules/typescript/bin/tsc'), ...flags, ...files)).toBe('');
});

describe('beside the package fencepost', () => {
  beforeAll(() => {
    symlinkSync(ROOT, join(project.home, 'node_modules/fencepost'));
  });

  it.for(['await import', 'require'])('shares leases and errors under fake timers, with %s', async (load) => {
    const code = `import { createRequire } from 'node:module';
      import { mock } from 'node:test';
      import { startTestServer } from 'fencepost/testing';
      const require = createRequire(import.meta.url);
      const full = { ...(await import('fencepost')), ...(await import('fencepost/guard/memory')) };
      const small = { ...(${load}('fencepost-client')), ...(${load}('fencepost-client/guard/memory')) };
      mock.timers.enable();
      const server = await startTestServer();
      for (const [one, other] of [[small, full], [full, small]]) {
        const client = one.connect({ endpoints: server.endpoints });
        const guard = other.memoryFence({});
        const old = await client.acquire('orders');
        const held = await client.acquire('orders').catch((error) => error);
        await old.release();
        const written = await client.withLease('orders', {}, (lease) => guard.fenced(lease, () => 'written'));
        const stale = await guard.fenced(old, () => 'late').catch((error) => error);
        console.log(written, held instanceof other.NotGrantedError, stale instanceof one.FenceError);
        await client.close();
      }
      await server.stop();`;
    const printed = await output(process.execPath, COMMONJS, '--input-type=module', '--eval', code);
    expect(printed).toBe('written true true\n'.repeat(2));
  });
});
