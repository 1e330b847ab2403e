/**
 * Runs `npm run release` once, and installs its tarball into an empty project. Tests the artefacts, the command, the
 * exports and the code blocks of `docs/client.md`, which must type-check as TypeScript and run unchanged as JavaScript.
 */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { execute } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { javaMissing } from '../clients/java/toolchain.js';
import { snippetsIn, UserProject } from '../../support/snippets.js';
import { HELM, releaseFolder, releaseMissing } from './release-tools.js';

/** The output of each code block. It detects a block that was removed from the page or that exits early. */
const PRINTS = [/^true\nThe lease of orders\/eu .*force_released/];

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

const MANIFEST = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string; exports: object };
const VERSION = MANIFEST.version;
const EXPORTS = Object.entries(MANIFEST.exports);
const MODULES = EXPORTS.filter(([, target]) => typeof target === 'object').map(([path]) => path);
const FILES = EXPORTS.map(([path]) => path.replace('*', 'lease.proto')).filter((path) => !MODULES.includes(path));

const TARBALL = `release/fencepost-${VERSION}.tgz`;
const CLIENT_TARBALL = `release/fencepost-client-${VERSION}.tgz`;
const WHEEL = `release/fencepost-${VERSION}-py3-none-any.whl`;
const CHART = `release/fencepost-chart-${VERSION}.tgz`;

const snippets = snippetsIn(readFileSync('docs/client.md', 'utf8'));
let project: UserProject;
const faults = new Map<string, readonly string[]>();

beforeAll(async () => {
  project = await UserProject.create();
  if (releaseMissing !== undefined) return;
  cpSync(await releaseFolder(), join(project.home, 'release'), { recursive: true });
  // The installation replaces the project's links to the checkout.
  rmSync(join(project.home, 'node_modules'), { recursive: true });
  await output(
    'npm',
    'install',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    `./${TARBALL}`,
    '@types/node@20',
  );
  const all = [...snippets, ...MISTAKES].map(({ code }) => code).concat(RIGHT, TYPED);
  for (const [at, found] of (await project.typeErrors(all)).entries()) faults.set(all[at] ?? '', found);
}, 600_000);

beforeEach((context) => {
  if (releaseMissing !== undefined) context.skip(releaseMissing);
});

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

/** Runs a program in the user's project and returns its standard output. Rejects with the output if it fails. */
async function output(program: string, ...args: string[]): Promise<string> {
  return (await execute(program, args, { cwd: project.home })).stdout;
}

describe('npm run release', () => {
  /** Runs a release into `folder` that must fail and leave nothing behind. Returns its error output. */
  async function failedRelease(
    folder: string,
    variables: Record<string, string> = {},
    ...flags: string[]
  ): Promise<string> {
    const before = readdirSync(project.home);
    const env = { ...process.env, ...variables };
    const release = execute(process.execPath, ['scripts/release/main.js', join(project.home, folder), ...flags], {
      env,
    });
    await expect(release).rejects.toMatchObject({ code: 1 });
    expect(readdirSync(project.home)).toEqual(before);
    return release.then(() => '', String);
  }

  it('writes all artefacts, with a checksum for every file', async () => {
    const files = readdirSync(join(project.home, 'release')).map((name) => `release/${name}`);
    expect(files.sort()).toEqual([
      'release/SHA256SUMS',
      `release/fencepost-${VERSION}-linux-${process.arch}.tar.gz`,
      WHEEL,
      TARBALL,
      CHART,
      CLIENT_TARBALL,
      expect.stringMatching(/fencepost_server-[\d.]+-py3-none-manylinux_2_\d+_\w+\.whl$/),
      'release/go',
      ...(javaMissing === undefined ? ['release/maven'] : []),
      'release/site',
    ]);
    const report = await output('sh', '-c', 'cd release && sha256sum --check --strict SHA256SUMS');
    const all = await output('find', 'release', '-type', 'f', '!', '-name', 'SHA256SUMS', '-printf', '%P: OK\n');
    expect(report.split('\n').sort()).toEqual(all.split('\n').sort());
  });

  it('rejects a runtime that is not Node.js', async () => {
    expect(await failedRelease('other', {}, '--runtime', '/bin/true')).toMatch(
      /\/bin\/true cannot be bundled.*Node 26/,
    );
  });

  it('rejects a runtime without its licence', async (context) => {
    const { stdout: libraries } = await execute('ldd', [process.execPath]);
    context.skip(libraries.includes('libnode'), 'needs an official build of Node');
    const node = join(temporaryFolder(), 'bin/node');
    cpSync(process.execPath, node);
    expect(await failedRelease('other', {}, '--runtime', node)).toMatch(
      /cannot be released: a licence text is in none/,
    );
  });

  it('says what it leaves out without Helm, Maven, Go and a runtime', { timeout: 600_000 }, async () => {
    const folder = mkdtempSync(join(project.home, 'few-tools-'));
    for (const name of ['helm', 'mvn', 'go']) symlinkSync('/bin/false', join(folder, name));
    const env = {
      ...process.env,
      PATH: `${folder}:${process.env['PATH'] ?? ''}`,
      FENCEPOST_NODE_26_BIN: folder,
      FENCEPOST_KUBERNETES_BIN: folder,
    };
    const { stderr } = await execute('npm', ['run', 'release', '--', join(folder, 'release')], { env });
    expect(stderr).toMatch(
      /server archive and its wheel are LEFT OUT.*chart is LEFT OUT.*Maven repository is LEFT OUT/s,
    );
    const files = readdirSync(join(folder, 'release')).map((name) => `release/${name}`);
    expect(files.sort()).toEqual(['release/SHA256SUMS', WHEEL, TARBALL, CLIENT_TARBALL, 'release/go', 'release/site']);
  });

  it('fails if Maven cannot build', { timeout: 600_000 }, async () => {
    const variables = { MAVEN_OPTS: '-Dmaven.compiler.release=1', FENCEPOST_NODE_26_BIN: project.home };
    expect(await failedRelease('other', variables)).toMatch(/`mvn .* failed/);
  });

  it("serves Go's OpenTelemetry adapter as a module of its own", async () => {
    const files = (path: string) =>
      output('python3', '-m', 'zipfile', '--list', `release/go/fencepost.invalid/${path}/@v/v${VERSION}.zip`);
    expect(await files('fencepost/otelfencepost')).toContain(`otelfencepost@v${VERSION}/listener.go`);
    expect(await files('fencepost')).not.toContain('otelfencepost');
  });

  it('includes the internal packages that the Go client imports', async () => {
    const module = 'node_modules/fencepost/clients/go';
    const importPath = '(?<="fencepost.invalid/fencepost/internal/)\\w+(?=")';
    const imported = await output('grep', '-rhoP', '--include=*.go', importPath, module);
    const shipped = await output('ls', `${module}/internal`);
    expect(new Set(shipped.match(/\w+/g))).toEqual(new Set(imported.match(/\w+/g)));
  });

  it('gives every artefact the version of package.json', async () => {
    expect(await output('node_modules/.bin/fencepost', '--version')).toContain(VERSION);
    expect(await output('cat', 'node_modules/fencepost/clients/go/version.go')).toContain(`Version = "${VERSION}"`);

    await output('python3', '-m', 'zipfile', '--extract', WHEEL, 'wheel');
    expect(await output('cat', `wheel/fencepost-${VERSION}.dist-info/METADATA`)).toContain(`\nVersion: ${VERSION}\n`);
    expect(await output('cat', 'wheel/fencepost/__init__.py')).toContain(`__version__ = "${VERSION}"`);

    const chart = (await output(HELM, 'show', 'chart', CHART)).split('\n');
    expect(chart).toEqual(expect.arrayContaining([`version: ${VERSION}`, `appVersion: ${VERSION}`]));
    expect(await output(HELM, 'template', 'fencepost', CHART, '--set=cluster=shop,accessSecret=access')).toContain(
      `/fencepost:${VERSION}"`,
    );
  });

  it('names its commit in `fencepost version`', async () => {
    const head = (await execute('git', ['rev-parse', 'HEAD'])).stdout.trim();
    const { stdout, stderr } = await execute('node_modules/.bin/fencepost', ['version'], { cwd: project.home });
    expect([stdout, stderr.replace('-dirty', '')]).toEqual([`${VERSION}\n`, `commit ${head}\n`]);
    expect(await output('node_modules/.bin/fencepost', 'version', '--json')).toContain(`"commit":"${head}`);
  });

  it('names every missing tool', async () => {
    const errors = await failedRelease('other', { PATH: project.home });
    expect(errors).toMatch(/Install git.*\n.*Install Python/);
  });

  it('does not overwrite a release', async () => {
    expect(await failedRelease('release')).toContain('already exists');
  });

  it('leaves nothing behind if the wheel fails after the chart was built', async () => {
    expect(await failedRelease('other', { PIP_REQUIREMENT: 'missing.txt' })).toMatch(/pip wheel .* failed/);
  });
});

it('the version check reports stale copies until `npm version` writes them', async () => {
  const copy = mkdtempSync(join(project.home, 'copy-'));
  await output('tar', '-xzf', TARBALL, '-C', copy, '--strip-components=1');
  for (const unpacked of ['scripts', 'src/client/opentelemetry', 'test/suites/clients/conformance/telemetry'])
    cpSync(unpacked, join(copy, unpacked), { recursive: true });
  const check = (): Promise<string> => output(process.execPath, join(copy, 'scripts/release/version.js'));
  writeFileSync(join(copy, 'package.json'), JSON.stringify({ ...MANIFEST, version: '98.0.0' }));
  await expect(check()).rejects.toThrow(`Chart.yaml has version ${VERSION}, but package.json has 98.0.0`);
  await output('npm', 'version', '--prefix', copy, '99.0.0');
  expect(await check()).toBe('');
});

describe('the package', () => {
  it.for([
    { tool: 'publint', args: ['run', TARBALL, '--strict'], says: 'All good' },
    {
      tool: 'attw',
      // SQL and protos have no types.
      args: [TARBALL, '--no-definitely-typed', '--profile', 'node16', '--entrypoints', ...MODULES],
      says: 'fencepost/testing',
    },
  ])('passes $tool', async ({ tool, args, says }, context) => {
    const program = resolve('test/support/third-party/node_modules/.bin', tool);
    context.skip(!existsSync(program), `no ${tool}: npm ci --prefix test/support/third-party`);
    expect(await output(program, ...args)).toContain(says);
  });

  it('resolves every export with `import` and `require`, without any database driver or testcontainers', async () => {
    const modules = MODULES.filter((path) => path !== './testcontainers');
    const names = (paths: string[]): string => JSON.stringify(paths.map((path) => join('fencepost', path)));
    const code = `import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      for (const name of ${names(modules)}) console.log(require(name) === (await import(name)));
      for (const name of ${names(FILES)}) require.resolve(name);`;
    expect(await project.run({ language: 'js', code })).toBe('true\n'.repeat(modules.length));
  });

  it('does not install testcontainers, and loads its module in both forms once the user has', async () => {
    const code = `import('fencepost/testcontainers').then((imported) => {
      for (const { FencepostContainer } of [imported, require('fencepost/testcontainers')])
        console.log(new FencepostContainer('fencepost') instanceof require('testcontainers').GenericContainer);
    });`;
    const load = (): Promise<string> => output(process.execPath, '--no-experimental-require-module', '--eval', code);
    await expect(load()).rejects.toThrow("Cannot find package 'testcontainers'");
    const link = join(project.home, 'node_modules/testcontainers');
    symlinkSync(resolve('node_modules/testcontainers'), link);
    expect(await load()).toBe('true\ntrue\n');
    rmSync(link);
  });

  it('has a command that creates certificates', async () => {
    const created = await output('node_modules/.bin/fencepost', 'cert', '--dir', 'certs', '--client', 'billing');
    expect(created).toContain('client billing');
  });
});

describe('three nodes of the installed package', () => {
  let cluster: ProcessCluster;

  beforeAll(async () => {
    if (releaseMissing !== undefined) return;
    cluster = await ProcessCluster.create({ package: join(project.home, 'node_modules/fencepost') });
    for (const node of cluster.nodes) cluster.start(node, '--api-address', node.apiAddress);
    return () => cluster[Symbol.asyncDispose]();
  });

  it('keep their tokens growing through a SIGKILL of the leader', async () => {
    const endpoints = cluster.endpoints;
    const code = `import { connect } from 'fencepost';
      const client = connect({ endpoints: ${JSON.stringify(endpoints)} });
      await client.withLease('orders', { waitMs: 50_000 }, (lease) => console.log(String(lease.token)));
      await client.close();`;
    await cluster.untilAllServe();
    const before = BigInt(await project.run({ language: 'js', code }));
    await cluster.kill(await cluster.untilLeader());
    const after = BigInt(await project.run({ language: 'js', code }));
    expect(after).toBeGreaterThan(before);
    const acquired = await output('node_modules/.bin/fencepost', 'acquire', 'orders', '--endpoints', endpoints.join());
    expect(BigInt(/\d{16}/.exec(acquired)?.[0] ?? 0)).toBeGreaterThan(after);
  });

  it('serve the dashboard', async () => {
    const node = await cluster.untilLeader();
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
      expect(await project.run({ language, code })).toMatch(prints);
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
