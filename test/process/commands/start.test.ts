import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { DevCluster, warningsIn, writeNodeConfigs } from '../harness/dev-cluster.js';

const MAIN = resolve('dist/cli/main.js');

const directories: string[] = [];
const clusters: DevCluster[] = [];
afterEach(async () => {
  for (const cluster of clusters.splice(0)) await cluster.end('SIGTERM');
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'fencepost-start-'));
  directories.push(directory);
  return directory;
}

/** Starts `fencepost dev`, which is stopped after the test. */
function startDev(...args: readonly string[]): DevCluster {
  const cluster = new DevCluster(process.execPath, [MAIN, 'dev', ...args]);
  clusters.push(cluster);
  return cluster;
}

/** A new directory for `--data-dir` whose nodes use reserved ports; other tests may want the default ones. */
async function dataDirFor(nodes: number): Promise<string> {
  const directory = temporary();
  await writeNodeConfigs(join(directory, 'config'), directory, nodes);
  return directory;
}

/** Runs a command to its end. */
function fencepost(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  return new Promise<{ readonly code: number; readonly out: string; readonly err: string }>((done) => {
    const child = execFile(
      process.execPath,
      [MAIN, ...args],
      { env: { ...process.env, ...environment } },
      (_error, out, err) => {
        done({ code: child.exitCode ?? -1, out, err });
      },
    );
  });
}

interface Granted {
  readonly outcome: string;
  readonly lease: { readonly token: string };
}

describe('fencepost dev', () => {
  it('runs three nodes, stops on Ctrl-C, and keeps the data for a second run', async () => {
    const data = await dataDirFor(3);
    const first = startDev('--data-dir', data);
    const endpoints = await first.endpoints();
    const acquire = ['acquire', 'orders/eu', '--ttl-ms', '600000', '--json', '--endpoints', endpoints];
    const granted = await fencepost(acquire);
    expect(granted).toMatchObject({ code: 0, err: '' });
    const { token } = (JSON.parse(granted.out) as Granted).lease;

    const ended = await first.end('SIGINT');
    expect(ended.code).toBe(0);
    expect(ended.out.match(/^n[123] {2,}process \d+$/gm)).toHaveLength(3);
    expect(ended.out).toContain(`the data is kept for the next run. To start over, delete ${data} after`);
    expect(ended.out.match(/ended \(exit code 0\)/g)).toHaveLength(3);

    const second = startDev('--data-dir', data);
    expect(await second.endpoints()).toBe(endpoints);
    expect(await fencepost(acquire)).toMatchObject({ code: 1 });
    const release = await fencepost(['release', 'orders/eu', token, '--endpoints', endpoints]);
    expect(release.code).toBe(0);
    const again = await fencepost(acquire);
    expect(BigInt((JSON.parse(again.out) as Granted).lease.token)).toBeGreaterThan(BigInt(token));
    const status = await fencepost(['status', '--json'], { FENCEPOST_ENDPOINTS: endpoints });
    expect(status.code).toBe(0);
    expect(JSON.parse(status.out)).toMatchObject({
      cluster: 'dev',
      nodes: [{ node: 'n1' }, { node: 'n2' }, { node: 'n3' }],
    });
  });

  it('runs one node, and deletes its temporary data on exit', async () => {
    const dev = startDev('--nodes', '1');
    const endpoints = await dev.endpoints();
    expect(endpoints.split(',')).toHaveLength(1);
    expect((await fencepost(['acquire', 'a', '--endpoints', endpoints])).code).toBe(0);
    const [, data = ''] = await dev.waitForOutput(/^data of n1 {2,}(\S+)$/m);
    expect(readFileSync(join(data, '..', 'config', 'n1.json'), 'utf8')).toContain('"nodeId": "n1"');
    await dev.waitForOutput(/the data is then deleted/);
    await dev.end('SIGTERM');
    expect(() => readFileSync(join(data, '..', 'config', 'n1.json'))).toThrow('ENOENT');
  });

  it.each([1, 3])('prints no warning when %i nodes start, stop, restart and stop', async (nodes) => {
    const data = await dataDirFor(nodes);
    for (const run of ['first start', 'restart']) {
      const dev = startDev('--nodes', String(nodes), '--data-dir', data);
      await dev.endpoints();
      const { code, out, err } = await dev.end('SIGINT');
      expect({ code, err, warnings: warningsIn(out) }, run).toEqual({ code: 0, err: '', warnings: [] });
      expect(out, run).toMatch(/^Starting (1 node|3 nodes) …\n/);
    }
  });

  it('shows how to restart a killed node, and warns while that node is unreachable', async () => {
    const data = await dataDirFor(3);
    const dev = startDev('--data-dir', data);
    await dev.endpoints();
    const [, node = '', pid = ''] = await dev.waitForOutput(/^(n2) {2,}process (\d+)$/m);
    process.kill(Number(pid), 'SIGKILL');
    await dev.waitForOutput(
      new RegExp(`^${node} {2}ended \\(SIGKILL\\); to start it again: npx fencepost start --config ${data}`, 'm'),
    );
    for (const other of ['n1', 'n3'])
      await dev.waitForOutput(new RegExp(`^${other} {2}warn {2}no connection to a peer peer=n2 `, 'm'));
  });

  it('shows the start-up log and the reason when a node cannot start', async () => {
    const data = await dataDirFor(3);
    writeFileSync(join(data, 'n2'), 'a file in place of the data directory');
    const dev = startDev('--data-dir', data);
    await dev.waitForOutput(/^n2 {2}info {2}starting [^]*^n2 .*(not a directory|ENOTDIR)/m);
    await dev.waitForOutput(/^n2 {2}ended \(exit code [1-9]/m);
    await dev.waitForOutput(/^n1 {2}info {2}bootstrap is waiting for n2/m);
  });

  it('names every port that is in use in one message, and exits with 2', async () => {
    const data = await dataDirFor(1);
    const first = startDev('--nodes', '1', '--data-dir', data);
    const endpoints = await first.endpoints();
    const second = await fencepost(['dev', '--nodes', '1', '--data-dir', data]);
    expect(second.code).toBe(2);
    expect(second.err).toContain('4 problems:');
    expect(second.err).toContain(`  - ${endpoints} is in use`);
  });

  it('prints the address of the dashboard', async () => {
    const dev = startDev('--nodes', '1', '--data-dir', await dataDirFor(1));
    const [, url = ''] = await dev.waitForOutput(/^dashboard, JSON API +(http:\S+)\n/m);
    expect(await (await fetch(url)).text()).toContain('<title>Fencepost');
  });

  it('starts no node when two configuration files share a port', async () => {
    const configs = temporary();
    for (const name of ['node1.json', 'node2.json'])
      writeFileSync(
        join(configs, name),
        readFileSync(join('cluster/local', name), 'utf8').replace(/"httpAddress".*/, ''),
      );
    const { code, err } = await fencepost(['dev', '--config-dir', configs]);
    expect(err).toMatch(
      /its own clientAddress, peerAddress, httpAddress and apiAddress.*7301 appears in both \S+node1.json and \S+node2.json/s,
    );
    expect(code).toBe(2);
  });

  it('rejects --nodes 3 for the data directory of a single node', async () => {
    const data = await dataDirFor(1);
    const dev = startDev('--nodes', '1', '--data-dir', data);
    await dev.endpoints();
    const other = await fencepost(['dev', '--nodes', '3', '--data-dir', data]);
    expect(other.code).toBe(2);
    expect(other.err).toContain('give --nodes 1');
  });
});

describe('fencepost start', () => {
  it('reports all errors in the file, environment and flags at once, and exits with 2', async () => {
    const file = join(temporary(), 'node.json');
    writeFileSync(file, JSON.stringify({ cluster: 'c', nodeId: 'n1', port: 7101 }));
    const { code, out, err } = await fencepost(['start', '--config', file, '--bogus', '--tick-ms', 'fast'], {
      FENCEPOST_FORM: 'perhaps',
    });
    expect({ code, out }).toEqual({ code: 2, out: '' });
    for (const text of [
      'there is no flag --bogus',
      'unknown setting port',
      'dataDir is missing',
      'members is missing',
      'FENCEPOST_FORM: form must be true or false',
      '--tick-ms: tickMs must be an integer',
    ])
      expect(err).toContain(text);
    expect(err).toContain('6 problems:');
  });

  it('reports both listeners when both ports are in use, and exits with 2', async () => {
    const servers = await Promise.all([taken(), taken()]);
    const [client, peer] = servers.map(({ address }) => address);
    const { code, err } = await fencepost([
      ...['start', '--cluster', 'c', '--node-id', 'n1', '--data-dir', join(temporary(), 'n1'), '--form'],
      ...['--http-address', 'none'],
      ...['--client-address', client ?? '', '--peer-address', peer ?? '', '--members', `n1=${peer ?? ''}`],
    ]);
    for (const { close } of servers) await close();
    expect(code).toBe(2);
    expect(err).toContain(client);
    expect(err).toContain(peer);
    expect(err).toContain('2 problems:');
  });
});

/** Occupies a loopback port. */
async function taken() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  return {
    address: `127.0.0.1:${port}`,
    close: async () => {
      server.close();
      await once(server, 'close');
    },
  };
}
