import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { DevCluster, warningsIn, writeNodeConfigs } from '../../support/processes/dev-cluster.js';
import { commandOf, fencepost } from '../../support/processes/package.js';

/** Starts `fencepost dev`, which is stopped after the test. */
function startDev(...args: readonly string[]): DevCluster {
  return endWithTest(new DevCluster(process.execPath, [commandOf(), 'dev', ...args]));
}

/** A new directory for `--data-dir` whose nodes use reserved ports; other tests may want the default ones. */
async function dataDirFor(nodes: number): Promise<string> {
  const directory = temporaryFolder();
  await writeNodeConfigs(join(directory, 'config'), directory, nodes);
  return directory;
}

/** Runs a command to its end. */
const run = (words: readonly string[], env = {}) => endWithTest(fencepost(words, { env })).result();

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
    const granted = await run(acquire);
    expect(granted).toMatchObject({ code: 0, stderr: '' });
    const { token } = (JSON.parse(granted.stdout) as Granted).lease;

    const ended = await first.end('SIGINT');
    expect(ended.code).toBe(0);
    expect(ended.stdout.match(/^n[123] {2,}process \d+$/gm)).toHaveLength(3);
    expect(ended.stdout).toContain(`the data is kept for the next run. To start over, delete ${data} after`);
    expect(ended.stdout.match(/ended \(exit code 0\)/g)).toHaveLength(3);

    const second = startDev('--data-dir', data);
    expect(await second.endpoints()).toBe(endpoints);
    expect(await run(acquire)).toMatchObject({ code: 1 });
    const release = await run(['release', 'orders/eu', token, '--endpoints', endpoints]);
    expect(release.code).toBe(0);
    const again = await run(acquire);
    expect(BigInt((JSON.parse(again.stdout) as Granted).lease.token)).toBeGreaterThan(BigInt(token));
    const status = await run(['status', '--json'], { FENCEPOST_ENDPOINTS: endpoints });
    expect(status.code).toBe(0);
    expect(JSON.parse(status.stdout)).toMatchObject({
      cluster: 'dev',
      nodes: [{ node: 'n1' }, { node: 'n2' }, { node: 'n3' }],
    });
  });

  it('runs one node with its dashboard, and deletes its temporary data on exit', async () => {
    const dev = startDev('--nodes', '1');
    const endpoints = await dev.endpoints();
    expect(endpoints.split(',')).toHaveLength(1);
    expect((await run(['acquire', 'a', '--endpoints', endpoints])).code).toBe(0);
    const [, url = ''] = await dev.untilOutput(/^dashboard, JSON API +(http:\S+)\n/m);
    expect(await (await fetch(url)).text()).toContain('<title>Fencepost');
    const [, data = ''] = await dev.untilOutput(/^data of n1 {2,}(\S+)$/m);
    expect(readFileSync(join(data, '..', 'config', 'n1.json'), 'utf8')).toContain('"nodeId": "n1"');
    await dev.untilOutput(/the data is then deleted/);
    await dev.end('SIGTERM');
    expect(() => readFileSync(join(data, '..', 'config', 'n1.json'))).toThrow('ENOENT');
  });

  it.each([1, 3])('prints no warning when %i nodes start, stop, restart and stop', async (nodes) => {
    const data = await dataDirFor(nodes);
    for (const round of ['first start', 'restart']) {
      const dev = startDev('--nodes', String(nodes), '--data-dir', data);
      await dev.endpoints();
      const { code, stdout, stderr } = await dev.end('SIGINT');
      expect({ code, stderr, warnings: warningsIn(stdout) }, round).toEqual({ code: 0, stderr: '', warnings: [] });
      expect(stdout, round).toMatch(/^Starting (1 node|3 nodes) …\n/);
      expect(stdout, round).toMatch(/\nStopping (1 node|3 nodes) …\n/);
      // A stall of the test machine is a warning, which brings the routine lines with it.
      if (!stdout.includes(' warn ')) expect(stdout, round).toMatch(/ …\n(n\d {2}ended \(exit code 0\)\n)+$/);
    }
  });

  it('shows how to restart a killed node, and warns while that node is unreachable', async () => {
    const data = await dataDirFor(3);
    const dev = startDev('--data-dir', data);
    await dev.endpoints();
    const [, node = '', pid = ''] = await dev.untilOutput(/^(n2) {2,}process (\d+)$/m);
    process.kill(Number(pid), 'SIGKILL');
    await dev.untilOutput(
      new RegExp(`^${node} {2}ended \\(SIGKILL\\); to start it again: npx fencepost start --config ${data}`, 'm'),
    );
    for (const other of ['n1', 'n3'])
      await dev.untilOutput(new RegExp(`^${other} {2}warn {2}no connection to a peer peer=n2 `, 'm'));
  });

  it('shows the start-up log and the reason when a node cannot start', async () => {
    const data = await dataDirFor(3);
    writeFileSync(join(data, 'n2'), 'a file in place of the data directory');
    const dev = startDev('--data-dir', data);
    await dev.untilOutput(/^n2 {2}info {2}starting [^]*^n2 .*(not a directory|ENOTDIR)/m);
    await dev.untilOutput(/^n2 {2}ended \(exit code [1-9]/m);
    await dev.untilOutput(/^n1 {2}info {2}bootstrap is waiting for n2/m);
  });

  it('exits with 2 for ports that are in use, and for a data directory of another number of nodes', async () => {
    const data = await dataDirFor(1);
    const first = startDev('--nodes', '1', '--data-dir', data);
    const endpoints = await first.endpoints();
    const second = await run(['dev', '--nodes', '1', '--data-dir', data]);
    expect(second.code).toBe(2);
    expect(second.stderr).toContain('4 problems:');
    expect(second.stderr).toContain(`  - ${endpoints} is in use`);
    const other = await run(['dev', '--nodes', '3', '--data-dir', data]);
    expect(other.code).toBe(2);
    expect(other.stderr).toContain('give --nodes 1');
  });

  it('starts no node when two configuration files share a port', async () => {
    const configs = temporaryFolder();
    for (const name of ['node1.json', 'node2.json'])
      writeFileSync(
        join(configs, name),
        readFileSync(join('cluster/local', name), 'utf8').replace(/"httpAddress".*/, ''),
      );
    const { code, stderr } = await run(['dev', '--config-dir', configs]);
    expect(stderr).toMatch(
      /its own clientAddress, peerAddress, httpAddress and apiAddress.*7301 appears in both \S+node1.json and \S+node2.json/s,
    );
    expect(code).toBe(2);
  });
});

describe('fencepost start', () => {
  it('reports all errors in the file, environment and flags at once, and exits with 2', async () => {
    const file = join(temporaryFolder(), 'node.json');
    writeFileSync(file, JSON.stringify({ cluster: 'c', nodeId: 'n1', port: 7101 }));
    const { code, stdout, stderr } = await run(['start', '--config', file, '--bogus', '--tick-ms', 'fast'], {
      FENCEPOST_AUTO_REPAIR: 'perhaps',
    });
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    for (const text of [
      'there is no flag --bogus',
      'unknown setting port',
      'dataDir is missing',
      'members is missing',
      'FENCEPOST_AUTO_REPAIR: autoRepair must be true or false',
      '--tick-ms: tickMs must be an integer',
    ])
      expect(stderr).toContain(text);
    expect(stderr).toContain('6 problems:');
  });
});
