/** Uses the packed package as other toolchains do: bundlers, Jest and CommonJS TypeScript projects. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { UserProject } from '../../support/snippets.js';

const TOOLS = resolve('test/support/third-party/node_modules');
const node = process.execPath;

/** The modules that need no optional peer dependency. */
const MODULES = Object.entries((JSON.parse(readFileSync('package.json', 'utf8')) as { exports: object }).exports)
  .filter(([path, target]) => typeof target === 'object' && !['./opentelemetry', './testcontainers'].includes(path))
  .map(([path]) => join('fencepost', path));
const IMPORTS = `${MODULES.map((name, at) => `import * as m${at} from '${name}';`).join('\n')}
  const imported = { ${MODULES.map((name, at) => `'${name}': m${at}`).join()} };`;
const REQUIRES = `const required = { ${MODULES.map((name) => `'${name}': require('${name}')`).join()} };`;

/** Takes the modules twice, so that a caller can pass two module forms. It throws if anything is wrong. */
const USE = `async function use(assert, one, other) {
  for (const [path, exported] of Object.entries(one)) {
    for (const name of Object.keys(exported).filter((name) => /^[A-Z].*Error$/.test(name)))
      assert.ok(Object.create(exported[name].prototype) instanceof other[path][name], path + ' ' + name);
  }
  const server = await one['fencepost/testing'].startTestServer();
  // The logger takes the warning about the superseded lease, so that any other warning fails a test.
  const client = one.fencepost.connect({ endpoints: server.endpoints, logger: { debug() {}, warn() {} } });
  try {
    const old = await client.acquire('orders');
    const error = await client.acquire('orders').catch((error) => error);
    assert.ok(error instanceof other.fencepost.NotGrantedError && error instanceof other.fencepost.FencepostError);
    assert.ok(!(error instanceof other.fencepost.ClusterError));
    const resource = {};
    const [first, second] = [one, other].map((form) => form['fencepost/guard/memory'].memoryFence(resource));
    await first.fenced(await server.supersede('orders'), () => {});
    await assert.rejects(second.fenced(old, () => {}), { code: 'FT001' });
  } finally {
    await client.close();
    await server.stop();
  }
}`;

const BANNER = `import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);`;
const FILES = {
  'package.json': '{}',
  'required.cjs': `${REQUIRES} module.exports = required;`,
  'app.mjs': `import assert from 'node:assert'; import required from './required.cjs'; ${IMPORTS} ${USE}
    use(assert, imported, required).then(() => use(assert, required, imported)).then(() => console.log('done'));`,
  'plain.test.js': `${REQUIRES} ${USE} test('a lease', () => use(require('node:assert'), required, required), 60_000);`,
  'faked-first.test.js': `jest.useFakeTimers({ now: 0 }); require('./plain.test.js');`,
  'faked-later.test.js': `require('./plain.test.js'); beforeEach(() => jest.useFakeTimers());`,
  'faked-legacy.test.js': `require('./plain.test.js'); beforeEach(() => jest.useFakeTimers({ legacyFakeTimers: true }));`,
  'mocked.cjs': `${REQUIRES} ${USE} require('node:test').mock.timers.enable();
    use(require('node:assert'), required, required).then(() => console.log('done'));`,
  'app.ts': `${IMPORTS} console.log(Object.keys(imported).length);
    import { connect, type Lease } from 'fencepost';
    import { startTestServer } from 'fencepost/testing';
    void startTestServer().then(async (server) => {
      const client = connect({ endpoints: server.endpoints });
      const lease: Lease = await client.acquire('orders');
      // @ts-expect-error This fails to compile if the types have decayed to any.
      const token: string = lease.token;
      console.log(typeof token);
      await client.close();
      await server.stop();
    });`,
};

describe.skipIf(!existsSync(join(TOOLS, 'jest')))(
  'a CommonJS project (needs npm ci --prefix test/support/third-party)',
  () => {
    let project: UserProject;
    /** A folder from which no package resolves. */
    let deployed: string;

    beforeAll(async () => {
      deployed = mkdtempSync(join(tmpdir(), 'fencepost-deployed-'));
      project = await UserProject.installed();
      for (const [name, text] of Object.entries(FILES)) writeFileSync(join(project.home, name), text);
    }, 300_000);

    afterAll(async () => {
      rmSync(deployed, { recursive: true, force: true });
      await project[Symbol.asyncDispose]();
    });

    /** Runs a program in the project. Resolves with all its output, and rejects with it if the program fails. */
    function run(program: string, ...args: string[]): Promise<string> {
      return execute(program, args, { cwd: project.home }).then(
        ({ stdout, stderr }) => stdout + stderr,
        (error: unknown) => {
          throw new Error(`${String(error)}${(error as { stdout: string }).stdout}`);
        },
      );
    }

    it.for([
      { tool: 'esbuild', format: 'cjs' },
      { tool: 'esbuild', format: 'esm' },
      { tool: 'rolldown', format: 'cjs' },
      { tool: 'rolldown', format: 'esm' },
    ])('runs as one file that $tool has bundled as $format', async ({ tool, format }) => {
      const file = join(deployed, tool, format === 'esm' ? 'app.mjs' : 'app.cjs');
      mkdirSync(dirname(file), { recursive: true });
      const banner = format === 'esm' ? [`--banner:js=${BANNER}`] : [];
      const own = tool === 'esbuild' ? ['--bundle', `--outfile=${file}`, ...banner] : [`--file=${file}`];
      const args = ['app.mjs', '--platform=node', `--format=${format}`, '--minify', ...own];
      expect(await run(join(TOOLS, '.bin', tool), ...args)).not.toMatch(/warning/i);
      expect(await run(node, file)).toBe('done\n');
    });

    it('can mix both module forms', async () => {
      // Without this flag, Node gives `require` the ES modules too.
      expect(await run(node, '--no-experimental-require-module', 'app.mjs')).toBe('done\n');
    });

    it('runs with the mock timers of node:test', async () => {
      expect(await run(node, '--no-warnings', 'mocked.cjs')).toBe('done\n');
      const tooLate = "require('node:test').mock.timers.enable(); require('fencepost').connect()";
      await expect(run(node, '--eval', tooLate)).rejects.toThrow('Import it before');
    });

    it('is tested by Jest without configuration', async () => {
      const jest = join(TOOLS, 'jest/bin/jest.js');
      const output = await run(node, jest, `--cacheDirectory=${join(deployed, 'jest')}`, '--no-watchman');
      expect(output).toMatch(/Tests: +4 passed/);
      expect(output).not.toContain('did not exit');
    });

    it.for(['commonjs', 'node16'])('compiles without skipLibCheck for module %s', async (module) => {
      const options = ['--module', module, '--target', 'es2022', '--strict', '--types', 'node', '--outDir', module];
      await run(node, resolve('node_modules/typescript/bin/tsc'), 'app.ts', ...options);
      expect(await run(node, join(module, 'app.js'))).toBe(`${MODULES.length}\nbigint\n`);
    });
  },
);
