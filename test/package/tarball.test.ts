/**
 * Installs the output of `npm pack` into an empty project. Tests its command, its exports and the code blocks of
 * `docs/client.md`, which must type-check as TypeScript and run unchanged as JavaScript.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { startTestServer, type TestServer } from 'fencepost/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ProcessCluster } from '../process/cluster.js';
import { snippetsIn, TARBALL, UserProject } from '../support/snippets.js';

/** The addresses of `npm start`. */
const ADDRESSES = /\['127\.0\.0\.1:7101', [^\]]*\]/g;
/** The output of each code block. It detects a block that was removed from the page or that exits early. */
const PRINTS = [
  /^applied\n$/,
  /^the report is mine, under token \d{16}\njob 1, .*\njob 2, .*\njob 3, .*\nworking on gpu#0\n$/,
  /^true\nThe lease of orders\/eu .*force_released/,
];

const RIGHT = `import { connect } from 'fencepost';
const client = connect({ endpoints: ['127.0.0.1:7101'] });
await client.close();
`;
const MISTAKES = [
  { what: 'an unknown option', code: RIGHT.replace('endpoints:', 'endpoint:'), says: /endpoint/ },
  { what: 'an unknown method', code: RIGHT.replace('close', 'shutdown'), says: /shutdown/ },
  { what: 'an unknown export', code: RIGHT.replace('{ connect }', '{ conect }'), says: /conect/ },
  {
    what: 'a path that is not exported',
    code: RIGHT.replace(`'fencepost'`, `'fencepost/client'`),
    says: /fencepost\/client/,
  },
];
const TYPED = RIGHT.replace('const client', `const wrong: number = 'text';\nconsole.log(wrong);\nconst client`);

const EXPORTS = Object.entries((JSON.parse(readFileSync('package.json', 'utf8')) as { exports: object }).exports);
const MODULES = EXPORTS.filter(([, target]) => typeof target === 'object').map(([path]) => path);
const FILES = EXPORTS.map(([path]) => path.replace('*', 'lease.proto')).filter((path) => !MODULES.includes(path));

const snippets = snippetsIn(readFileSync('docs/client.md', 'utf8'));
let server: TestServer;
let project: UserProject;
const faults = new Map<string, readonly string[]>();

beforeAll(async () => {
  server = await startTestServer();
  project = await UserProject.installed();
  const all = [...snippets, ...MISTAKES].map(({ code }) => code).concat(RIGHT, TYPED);
  for (const [at, found] of (await project.typeErrors(all)).entries()) faults.set(all[at] ?? '', found);
}, 300_000);

afterAll(async () => {
  await server.stop();
  await project[Symbol.asyncDispose]();
});

/** Runs a program in the user's project and returns its standard output. Rejects with the output if it fails. */
async function output(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd: project.home })).stdout;
}

describe('the package', () => {
  it.for([
    { tool: 'publint', args: ['run', TARBALL, '--strict'], says: 'All good' },
    {
      tool: 'attw',
      // SQL and protos have no types.
      args: [TARBALL, '--no-definitely-typed', '--entrypoints', ...MODULES],
      says: 'fencepost/testing',
    },
  ])('passes $tool', async ({ tool, args, says }, context) => {
    const program = resolve('test/servers/node_modules/.bin', tool);
    context.skip(!existsSync(program), `no ${tool}: npm ci --prefix test/servers`);
    expect(await output(program, ...args)).toContain(says);
  });

  it('resolves every export with `import` and `require`, without any database driver', async () => {
    const names = (paths: string[]): string => JSON.stringify(paths.map((path) => join('fencepost', path)));
    const code = `import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      for (const name of ${names(MODULES)}) console.log(require(name) === (await import(name)));
      for (const name of ${names(FILES)}) require.resolve(name);`;
    expect(await project.run({ language: 'js', code })).toBe('true\n'.repeat(MODULES.length));
  });

  it('has a command that runs a node, acquires a lease and creates certificates', async () => {
    const modules = join(project.home, 'node_modules');
    await using cluster = await ProcessCluster.started({ nodes: 1, package: join(modules, 'fencepost') });
    const endpoints = cluster.nodes.map(({ clientAddress }) => clientAddress).join();
    const fencepost = join(modules, '.bin/fencepost');
    expect(await output(fencepost, 'acquire', 'orders', '--endpoints', endpoints)).toMatch(/\d{16}/);
    expect(await output(fencepost, 'cert', '--dir', 'certs', '--client', 'billing')).toContain('client billing');
  });

  it('has the dashboard, which its node serves', async () => {
    const installed = join(project.home, 'node_modules/fencepost');
    await using cluster = await ProcessCluster.create({ nodes: 1, package: installed });
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('the cluster has no node');
    cluster.start(node, '--api-address', node.apiAddress);
    await cluster.untilAllServe();
    const page = await (await fetch(`http://${node.apiAddress}/`)).text();
    const files = page.match(/dashboard\/\w+\.\w+/g) ?? [];
    expect(files).toContain('dashboard/main.js');
    for (const file of files) expect((await fetch(`http://${node.apiAddress}/${file}`)).status).toBe(200);
  });
});

describe('docs/client.md', () => {
  it('has as many code blocks as this test expects', () => {
    expect(snippets).toHaveLength(PRINTS.length);
  });

  it.each(snippets.map((snippet, at) => ({ ...snippet, prints: PRINTS[at] ?? /^never$/ })))(
    'has a block at line $line that compiles and runs',
    async ({ language, code, prints }) => {
      expect(faults.get(code)).toEqual([]);
      const here = code.replace(ADDRESSES, JSON.stringify(server.endpoints));
      expect(await project.run({ language, code: here })).toMatch(prints);
    },
  );
});

describe('a code block', () => {
  it('without a mistake passes', async () => {
    expect(faults.get(RIGHT)).toEqual([]);
    expect(await project.run({ language: 'js', code: RIGHT })).toBe('');
  });

  it.each(MISTAKES)('with $what fails as TypeScript and as JavaScript', async ({ code, says }) => {
    expect(faults.get(code)?.join()).toMatch(says);
    await expect(project.run({ language: 'js', code })).rejects.toThrow();
  });

  it('with types is type-checked, and runs with the types stripped', async () => {
    expect(faults.get(TYPED)?.join()).toMatch(/not assignable/);
    expect(await project.run({ language: 'ts', code: TYPED })).toBe('text\n');
  });

  it('in an unsupported language is rejected', () => {
    expect(() => snippetsIn('text\n\n```python\nx\n```\n')).toThrow('line 3: a block of python');
  });
});
