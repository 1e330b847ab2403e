/** Tests the image and the compose files as `docs/operations/containers.md` describes them, but on free ports. */
import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { connect } from 'fencepost';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { freePorts } from '../../../../src/testing/processes/ports.js';
import { post } from '../../../server/api/http/kit.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { blocksIn } from '../../../support/snippets.js';
import { until } from '../../../support/until.js';
import { buildImage, docker, ENGINE_MISSING, IMAGE, inspect, output, RUN, works } from './engine.js';
import { sweep } from './sweep.js';

const PROJECT = `${RUN}-compose`;
const NODES = ['n1', 'n2', 'n3'];
const COMPOSE = [
  { program: 'docker-compose', words: [] },
  { program: 'docker', words: ['compose'] },
].find(({ program, words }) => works(program, ...words, 'version'));
const COMPOSE_MISSING = 'missing: apt-get install docker-compose';

beforeEach(async (context) => {
  if (ENGINE_MISSING !== undefined) context.skip(ENGINE_MISSING);
  await buildImage();
});

afterEach(() => {
  sweep(PROJECT);
});

function fencepost(...args: string[]): Promise<string> {
  return output(process.execPath, ['dist/cli/main.js', ...args]);
}

function leaseIn(json: string): { readonly token: string; readonly holder: string } {
  return (JSON.parse(json) as { lease: { token: string; holder: string } }).lease;
}

/** Prepares a compose project from `compose.yaml` and the files in `more`, without starting it. */
async function project({ program, words }: NonNullable<typeof COMPOSE>, more: string[] = [], variables = {}) {
  const ports = await freePorts(9);
  const names = ['CLIENT', 'HTTP', 'API'].flatMap((kind) => NODES.map((node) => `${node.toUpperCase()}_${kind}_PORT`));
  const environment = {
    ...Object.fromEntries(names.map((name, at) => [name, String(ports[at])])),
    FENCEPOST_IMAGE: IMAGE,
    ...variables,
  };
  const files = ['cluster/compose.yaml', ...more, 'test/suites/deploy/docker/compose.enclosed.yaml'].flatMap((file) => [
    '-f',
    file,
  ]);
  const compose = (...args: string[]) => output(program, [...words, '-p', PROJECT, ...files, ...args], environment);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  /** Starts the containers, waits until all are healthy, and returns their ids. */
  const up = async (): Promise<string[]> => {
    await compose('up', '-d');
    const containers = (await compose('ps', '-q', ...NODES)).split('\n');
    expect(containers).toHaveLength(3);
    try {
      for (const id of containers)
        await until('health', async () => (await inspect(id, '.State.Health.Status')) === 'healthy');
    } catch (cause) {
      throw new Error(await compose('logs', '--tail', '20'), { cause });
    }
    return containers;
  };
  const clients = addresses.slice(0, 3);
  const home = temporaryFolder();
  /** Runs the commands under a heading of the page, against this project and with a short grant freeze. */
  const follow = (heading: string, changed = {}): Promise<string> => {
    const script = commandsUnder(heading)
      .replaceAll('docker compose -f cluster/compose.yaml', [program, ...words, '-p', PROJECT, ...files].join(' '))
      .replaceAll('npx fencepost', `'${process.execPath}' dist/cli/main.js`)
      .replaceAll('~/', `'${home}'/`)
      .replace('freeze=62s', 'freeze=2s');
    return output('bash', ['-c', script], { ...environment, FENCEPOST_ENDPOINTS: clients.join(), ...changed });
  };
  return { compose, up, follow, clients, http: addresses.slice(3, 6), api: addresses.slice(6) };
}

function commandsUnder(heading: string): string {
  const sections = readFileSync('docs/operations/containers.md', 'utf8').split(/^## /m);
  const blocks = blocksIn(sections.find((section) => section.startsWith(`${heading}\n`)) ?? '', 'sh');
  expect(blocks).toHaveLength(1);
  return blocks.join('');
}

/** Returns the lowest number of nodes that run at once until `work` ends. */
async function fewestRunning(http: readonly string[], work: Promise<unknown>): Promise<number> {
  let ended = false;
  const ending = work.finally(() => (ended = true));
  let fewest = http.length;
  const sample = async (): Promise<boolean> => {
    const probes = await Promise.allSettled(
      http.map(async (address) => (await fetch(`http://${address}/livez`)).text()),
    );
    fewest = Math.min(fewest, probes.filter(({ status }) => status === 'fulfilled').length);
    return ended;
  };
  await Promise.all([ending, until('the commands to end', sample, { everyMs: 100, limitMs: 280_000 })]);
  return fewest;
}

it('the image requires TLS or --insecure, and a node without a majority is healthy but not ready', async () => {
  const run = ['run', '--name', PROJECT, '--network', 'none', '--health-interval', '1s'];
  const members = 'n1=127.0.0.1:7201,n2=127.0.0.1:7202,n3=127.0.0.1:7203';
  const start = [IMAGE, 'start', '--cluster', 'c', '--node-id', 'n1', '--members', members];
  await expect(docker(...run, '--rm', ...start)).rejects.toThrow(/insecure/);
  await docker(...run, '--detach', ...start, '--insecure');
  await until('health', async () => (await inspect(PROJECT, '.State.Health.Status')) === 'healthy');
  await expect(docker('exec', PROJECT, 'fencepost-probe', '/readyz')).rejects.toMatchObject({ code: 1, stderr: '' });
});

it('the image has the manual, and says where', async () => {
  expect(await docker('run', '--name', PROJECT, '--network=none', IMAGE, '--help')).toMatch(
    /in \/opt\/fencepost\/docs$/,
  );
  const copy = temporaryFolder();
  await docker('cp', `${PROJECT}:/opt/fencepost/docs`, copy);
  expect(readFileSync(join(copy, 'docs/operations/containers.md'), 'utf8')).toMatch(/^# /);
});

it('the image builds and runs with Node 26', async (context) => {
  const bin =
    process.env['FENCEPOST_NODE_26_BIN'] ?? context.skip('set FENCEPOST_NODE_26_BIN to the folder of Node 26');
  const image = `${RUN}:node-26`;
  await output(`${bin}/node`, ['scripts/image/main.js', '--tag', image]);
  context.onTestFinished(async () => {
    await docker('image', 'rm', image);
  });
  expect(await docker('run', '--rm', '--network=none', '--entrypoint=node', image, '--version')).toMatch(/^v26\./);
  expect(await docker('run', '--rm', '--network=none', image, '--version')).toMatch(/\d+\.\d+\.\d+/);
});

it('compose.yaml runs three non-root nodes that stop on SIGTERM and keep a lease across down and up', async (context) => {
  const { compose, up, clients, http, api } = await project(COMPOSE ?? context.skip(COMPOSE_MISSING));
  const containers = await up();
  for (const address of http) expect((await fetch(`http://${address}/livez`)).status).toBe(200);
  const lease = leaseIn(await compose('exec', '-T', 'n1', 'fencepost', 'acquire', 'a', '--ttl-ms', '300000', '--json'));
  expect(lease.holder).toMatch(/^65532@/);
  for (const address of api) {
    const { json } = await post(`http://${address}/fencepost.v1.LeaseService/Get`, { domain: 'a' });
    expect(json).toHaveProperty('domain.lease.token', lease.token);
    expect((await fetch(`http://${address}/`)).headers.get('content-type')).toContain('text/html');
  }
  await compose('stop');
  const logs = await compose('logs', '--tail', '12');
  for (const id of containers) expect(await inspect(id, '.State.ExitCode'), logs).toBe('0');
  await compose('down');
  await up();
  for (const endpoint of clients) await fencepost('verify', 'a', lease.token, '--endpoints', endpoint);
});

it("the page's upgrade replaces one node at a time, and a holder keeps its lease", async (context) => {
  const { compose, up, follow, clients, http } = await project(COMPOSE ?? context.skip(COMPOSE_MISSING));
  const newImage = `${RUN}:next`;
  const buildContext = temporaryFolder();
  writeFileSync(join(buildContext, 'Dockerfile'), `FROM ${IMAGE}\nLABEL release=next\n`);
  await docker('build', '--network=none', '--tag', newImage, buildContext);
  context.onTestFinished(async () => {
    await docker('image', 'rm', newImage);
  });
  await up();
  await using client = connect({ endpoints: clients });
  const lease = await client.acquire('orders');

  expect(await fewestRunning(http, follow('Upgrade', { FENCEPOST_IMAGE: newImage }))).toBe(2);
  const containers = (await compose('ps', '-q', ...NODES)).split('\n');
  expect(await Promise.all(containers.map((id) => inspect(id, '.Config.Image')))).toEqual(NODES.map(() => newImage));
  expect(lease.signal.reason).toBeUndefined();
  expect((await client.get('orders')).lease?.token).toBe(lease.token);
});

it('a node whose volume is deleted as on the page repairs itself, and a holder keeps its lease', async (context) => {
  const { up, follow, clients } = await project(COMPOSE ?? context.skip(COMPOSE_MISSING));
  await up();
  await using client = connect({ endpoints: clients });
  const lease = await client.acquire('orders');

  await follow('A lost volume');
  await up();
  const health = () => fencepost('health', '--endpoints', clients.join()).catch(() => '');
  await until('the repair', async () => (await health()).includes('n3: repaired at'));
  expect(await health()).toMatch(/^healthy/);
  expect(lease.signal.reason).toBeUndefined();
  await fencepost('verify', 'orders', String(lease.token), '--endpoints', clients[2] ?? '');
});

it('nodes that have all lost their volumes start no cluster, until down deletes everything', async (context) => {
  const { compose, up } = await project(COMPOSE ?? context.skip(COMPOSE_MISSING));
  await up();
  await compose('down');
  await docker('volume', 'rm', ...NODES.map((node) => `${PROJECT}_${node}`));
  await compose('up', '-d');
  for (const node of NODES)
    await until(`${node} to wait`, async () => (await compose('logs', node)).includes('old holders may still run'));
  expect(await compose('logs', 'first-start')).toContain('not the first start');
  await compose('down', '--volumes');
  await up();
});

it("the page's restore needs its backup, keeps the saved state, and raises the tokens", async (context) => {
  const { up, follow, clients } = await project(COMPOSE ?? context.skip(COMPOSE_MISSING));
  const onCluster = (line: string) => fencepost(...line.split(' '), '--json', '--endpoints', clients.join());
  await up();
  await onCluster('acquire saved --slots 3 --ttl 5m');
  await expect(follow('Restore')).rejects.toThrow('compose.backup');
  await follow('Back up');
  await onCluster('acquire later --slots 3 --ttl 5m');
  const old = leaseIn(await onCluster('acquire orders --ttl 5m'));

  await follow('Restore');
  const semaphores = await onCluster('semaphore list');
  expect(semaphores).toContain('"saved"');
  expect(semaphores).not.toContain('"later"');
  const fresh = leaseIn(await onCluster('acquire orders --wait 1m'));
  expect(BigInt(fresh.token)).toBeGreaterThan(BigInt(old.token));
});

it('compose.tls.yaml serves only clients with a certificate', async (context) => {
  const tool = COMPOSE ?? context.skip(COMPOSE_MISSING);
  const certs = temporaryFolder();
  await fencepost(
    'cert',
    '--dir',
    certs,
    '--client',
    'worker',
    ...NODES.flatMap((node) => ['--node', `${node}=${node},localhost,127.0.0.1`]),
  );
  const access = temporaryFolder();
  writeFileSync(
    join(access, 'access.json'),
    JSON.stringify({ principals: [{ subject: 'CN=worker', operator: true }] }),
  );
  await output('chmod', ['-R', 'g+rX', access, ...NODES.map((node) => join(certs, node))]);
  const { up, clients } = await project(tool, ['cluster/compose.tls.yaml'], {
    ACCESS_DIR: access,
    CERT_DIR: certs,
    CERT_GROUP: String(userInfo().gid),
  });
  await up();
  const acquire = ['acquire', 'a', '--json', '--endpoints', clients.join(',')];
  const trust = ['--ca-file', join(certs, 'worker/ca.pem')];
  const identity = [
    '--cert-file',
    join(certs, 'worker/client.pem'),
    '--key-file',
    join(certs, 'worker/client-key.pem'),
  ];
  for (const flags of [[], trust])
    await expect(fencepost(...acquire, ...flags, '--timeout-ms', '1500')).rejects.toMatchObject({ code: 3 });
  expect(leaseIn(await fencepost(...acquire, ...trust, ...identity)).token).toMatch(/^\d+$/);
});
