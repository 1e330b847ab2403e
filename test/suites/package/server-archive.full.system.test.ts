/** Uses the server archive as a host without Node.js does: from a path with spaces, through chained symbolic links. */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { configText, type Settings } from '../../../src/testing/processes/config.js';
import { Child, type ChildOptions, execute } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { archiveMissing, pathWithoutNode, RUNTIME, serverArchive } from './release-tools.js';

const IS_NODE_26 = process.env['FENCEPOST_NODE_26_BIN'] !== undefined;
/** Makes the server read-only even for root, and hides the installation that its runtime came from. */
const MOUNTS = 'mount --bind -o ro "$1" "$1"; mount -t tmpfs none "$2"; shift 2; exec "$@"';

let archive: string;
let home: string;
let server: string;
let env: Record<string, string>;
/** The words that run a command under {@link MOUNTS}. They are empty without the right to mount. */
let isolation: string[] = [];

function start(words: readonly string[], options: ChildOptions = {}): Child {
  const [program = '', ...args] = [...isolation, 'fencepost', ...words];
  return new Child(program, args, { cwd: home, env, ...options });
}

async function fencepost(line: string, ...more: string[]): Promise<string> {
  return (await start([...line.split(' '), ...more]).success()).stdout;
}

/** Writes the configuration of a cluster's only node into a new folder, and returns its path. */
function writeConfig(cluster: ProcessCluster, settings: Settings = {}): string {
  const file = join(mkdtempSync(join(home, 'config-')), 'n1.json');
  writeFileSync(file, configText(cluster.node(), cluster.nodes, { cluster: 'archive', ...settings }));
  return file;
}

beforeAll(async () => {
  if (archiveMissing !== undefined) return;
  archive = await serverArchive();
  home = realpathSync(mkdtempSync(join(tmpdir(), 'fencepost archive ')));
  server = join(home, basename(archive, '.tar.gz'));
  await execute('tar', ['-xzf', archive, '-C', home]);
  await execute('chmod', ['-R', 'a-w', server]);
  const path = pathWithoutNode(home);
  env = { PATH: path };
  mkdirSync(join(home, 'links'));
  symlinkSync(join(server, 'bin/fencepost'), join(home, 'links/current'));
  symlinkSync('../links/current', join(path, 'fencepost'));
  const unshare = ['--mount', 'sh', '-ec', MOUNTS, 'isolate', server, resolve(RUNTIME, '../..')];
  if (IS_NODE_26 && spawnSync('unshare', [...unshare, 'true']).status === 0) isolation = ['unshare', ...unshare];
  return async () => {
    await execute('chmod', ['-R', 'u+w', server]);
    rmSync(home, { recursive: true });
  };
}, 300_000);

beforeEach((context) => {
  if (archiveMissing !== undefined) context.skip(archiveMissing);
});

it('has one folder, which root owns and everyone can read', async () => {
  const lines = (await execute('tar', ['-tvzf', archive])).stdout.trim().split('\n');
  const expected = new RegExp(`^([d-]rwxr-xr-x|-rw-r--r--) 0/0 .* ${basename(server)}/`);
  expect(lines.filter((line) => !expected.test(line))).toEqual([]);
  expect(lines.join('\n')).toContain('/cluster/systemd/fencepost.service');
  expect(lines.join('\n')).toContain('/cluster/monitoring/alerts.yml');
});

it('has the pages that its messages name, and says where they are', async () => {
  expect(await fencepost('--help')).toContain(`is in ${server}/docs\n`);
  // The command's bundle has no comments, so only messages match.
  const search = ['-rhoE', '--include=main*.js', '--include=*.sh', 'docs/[a-z/-]+\\.md', 'dist/cli', 'cluster'];
  const pages = (await execute('grep', search, { cwd: server })).stdout.trim().split('\n');
  expect(pages.filter((page) => !existsSync(join(server, page)))).toEqual([]);
});

it("has every file that its manual links, and names the repository's other files", async () => {
  const search = ['-roE', '--include=*.md', '--exclude-dir=node_modules', '\\]\\([a-zA-Z0-9_./-]+[#)]', '.'];
  const links = [...(await execute('grep', search, { cwd: server })).stdout.matchAll(/^(.+):\]\((.+).$/gm)];
  const targets = links.map(([, page = '', path = '']) => join(page, '..', path));
  expect(targets).toContain('clients/python/README.md');
  expect(targets.filter((target) => !existsSync(join(server, target)))).toEqual([]);
  expect(readFileSync(join(server, 'docs/guides/web.md'), 'utf8')).toContain(
    'FastAPI (`examples/fastapi/README.md` in the repository)',
  );
});

it('has the licences of the packages, the runtime and their libraries', () => {
  const packages = readFileSync(join(server, 'THIRD-PARTY-LICENSES'), 'utf8');
  for (const text of ['node_modules/@grpc/grpc-js ', 'The LevelDB Authors']) expect(packages).toContain(text);
  const runtime = readFileSync(join(server, 'runtime/LICENSE'), 'utf8');
  expect(runtime).toContain('Node.js is licensed');
  if (IS_NODE_26)
    for (const text of ['===== openssl', 'GCC RUNTIME LIBRARY EXCEPTION']) expect(runtime).toContain(text);
});

it('runs a command with its own arguments, environment and exit code', async () => {
  await using dev = start(['dev', '--control', '--nodes', '1'], { stdio: 'pipe' });
  const [ready = ''] = await dev.untilLines(1);
  const { endpoints } = JSON.parse(ready) as { endpoints: string[] };
  const run = ['run', 'job', '--wait', '1m', '--endpoints', endpoints.join(), '--'];
  const echo = start([...run, 'sh', '-c', 'printf "[%s]" "$@"; exit 7', 'echo', 'a  b', '', '*']);
  expect(await echo.result()).toMatchObject({ code: 7, stdout: '[a  b][][*]' });

  // Every shell sets PWD and SHLVL.
  const given = { ...env, PWD: home, SHLVL: '1', 'spring.profiles.active': 'a b' };
  const { stdout } = await execute('fencepost', [...run, 'env'], { cwd: home, env: given });
  const inherited = stdout.split('\n').filter((line) => line !== '' && !line.startsWith('FENCING_'));
  expect(inherited.sort()).toEqual(
    Object.entries(given)
      .map((pair) => pair.join('='))
      .sort(),
  );
  dev.process.stdin?.end();
  expect(await dev.untilExit()).toBe(0);
});

it('serves TLS in the process that was started, and stops at its signal', async () => {
  await fencepost('cert --dir certs --node n1=127.0.0.1 --client app');
  const config = {
    clientCertFile: join(home, 'certs/n1/server.pem'),
    clientKeyFile: join(home, 'certs/n1/server-key.pem'),
  };
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  await using node = start(['start', '--form', '--config', writeConfig(cluster, config)]);
  await node.until('the node to serve', () => node.output.includes('"serving"'));
  expect(readlinkSync(`/proc/${String(node.process.pid)}/exe`)).toBe(join(server, 'runtime/bin/node'));
  const acquire = 'acquire orders --wait 1m --ca-file certs/app/ca.pem --endpoints';
  expect(await fencepost(acquire, ...cluster.endpoints)).toMatch(/\d{16}/);
  node.signal('SIGTERM');
  expect(await node.untilExit()).toBe(0);
});

it('does not advise npx, even in its own folder', async () => {
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  await using dev = start(['dev', '--config-dir', dirname(writeConfig(cluster))], { cwd: server });
  await dev.untilOutput(/fencepost acquire/);
  await dev.kill('SIGTERM');
  expect(dev.output).not.toMatch(/\bnp[mx] /);
});

it('has the SQL files and the completion', async () => {
  expect(await fencepost('fence migrate --print --at mysql')).toContain('fencing_advance');
  expect(await fencepost('completion bash')).toContain('force-release');
});

it('migrates SQLite without a package', async (context) => {
  context.skip(!IS_NODE_26, 'needs FENCEPOST_NODE_26_BIN');
  writeFileSync(join(home, 'orders.db'), '');
  await fencepost('fence migrate --at sqlite:orders.db');
  expect(readFileSync(join(home, 'orders.db'), 'latin1')).toContain('fencepost_fence');
});

it('runs a drill up to its check', { timeout: 300_000 }, async () => {
  const worker = ['fencepost', 'run', 'job', '--ttl', '3s', '--wait', '1m', '--', 'sh', '-c', 'touch harm; sleep 1'];
  await using drill = start(['drill', '--duration', '10s', '--check', 'test ! -e harm', '--', ...worker]);
  expect(await drill.exited, drill.output).toBe(1);
  expect(drill.output).toMatch(/check (failed|exited)/i);
});
