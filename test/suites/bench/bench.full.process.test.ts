/** Runs the benchmark with tiny counts. Times and rates mean nothing at this size, so only their presence is checked. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ETCD } from '../../support/third-party/etcd.js';
import { nginxMissing } from '../../support/third-party/nginx.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { goMissing, run } from '../clients/go/toolchain.js';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';
import { javaMissing } from '../clients/java/toolchain.js';
import { pythonMissing } from '../clients/python/environment.js';

const MAIN = join(ROOT, 'scripts/bench/main.js');
/** The longest run takes three minutes beside other tests, so only a broken one reaches this limit. */
const LIMIT_MS = 840_000;
vi.setConfig({ testTimeout: LIMIT_MS + 20_000 });

async function bench(line: string, variables: Record<string, string>): Promise<string> {
  const options = { env: { ...process.env, ...variables }, timeout: LIMIT_MS };
  return (await execute(process.execPath, [MAIN, ...line.split(' '), '--size', 'smoke'], options)).stdout;
}

function countRows(output: string, system: string): number {
  return output.match(new RegExp(`\\| ${system} +\\| 1 +\\| \\d`, 'g'))?.length ?? 0;
}

test('with only Node, the benchmark measures the TypeScript client and names all that it skips', async () => {
  const output = await bench('cycles quiet watchers --loads 1x1', { PATH: temporaryFolder() });

  expect(countRows(output, 'fencepost'), output).toBe(2);
  expect(output.match(/(?<=^Skipping )\w+/gm)?.join(' ')).toBe('network go python unary java etcd zookeeper watchers');
});

test('separate cores need taskset', async () => {
  await expect(bench('fleet --separate-cores', { PATH: temporaryFolder() })).rejects.toThrow('need taskset');
});

test('a fleet on slow hosts counts the connections of its start and of its faults', async (context) => {
  context.skip(process.platform !== 'linux' || availableParallelism() < 2, 'needs Linux and two cores');

  const output = await bench('fleet --slow-hosts --systems fencepost --settings local', {});

  expect(output).toContain('fleet, 12 clients, slow hosts');
  expect(output).toMatch(/\| connections \|$/m);
  for (const phase of ['start', 'rolling restart']) {
    const row = output.split('\n').find((line) => line.startsWith(`| ${phase} `));
    const connections = Number(row?.split('|').at(-2)?.replaceAll(' ', ''));
    expect(connections, output).toBeGreaterThanOrEqual(12);
  }
});

test('a busy loop ends after a kill -9 of its parent', async () => {
  const loop = join(ROOT, 'scripts/bench/workloads/busy-loop.js');
  // The loop inherits the shell's output, so the call settles only when both have ended.
  const parent = execute('sh', ['-c', '"$0" "$1" $$ & sleep 1; kill -9 $$', process.execPath, loop]);

  await expect(parent).rejects.toMatchObject({ code: 'SIGKILL', stderr: '' });
});

// The other workloads, clients and systems take minutes, so only `npm run soak` has them.
if (process.env['FENCEPOST_BENCH_SYSTEMS'] === 'all') {
  test('the benchmark measures each change of a group, and its idle load', async () => {
    const output = await bench('group', {});

    expect(countRows(output, 'fencepost'), output).toBe(8);
  });

  test('the benchmark measures an outage for each fault', async () => {
    const output = await bench('outage --systems fencepost', {});

    expect(countRows(output, 'fencepost'), output).toBe(3);
  });

  test('the benchmark measures the repair of a follower and of a leader, and no lease is lost', async () => {
    const output = await bench('lost-disk --systems fencepost', {});

    expect(output.match(/\| fencepost +\| 1 +\| [\d.]+ +\| 0 /g), output).toHaveLength(2);
  });

  test('the benchmark measures the operations on the whole state, and no upkeep loses a lease', async () => {
    const output = await bench('bulk --systems fencepost', {});

    for (const row of ['list', 'backup', 'restore', 'restart', 'wiped follower'])
      expect(output).toMatch(new RegExp(`\\| ${row} +\\| fencepost +\\| 1 +\\| \\d`));
    expect(output.match(/\| fencepost +\| 1 +\| 0 /g), output).toHaveLength(6);
  });

  test('the benchmark measures each read through each interface', async () => {
    const output = await bench('reads --systems fencepost', {});

    expect(
      ['fencepost', 'command', 'HTTP'].map((system) => countRows(output, system)),
      output,
    ).toEqual([4, 8, 4]);
  });

  test('the benchmark measures the commands of the server archive', async () => {
    const output = await bench('command --systems fencepost', {});

    expect(output.match(/\| fencepost +\| \d+ +\| \d/g), output).toHaveLength(2);
  });

  test('the benchmark measures a leader and a follower that fail halfway', async (context) => {
    context.skip(process.getuid?.() !== 0, 'needs root');
    const output = await bench('halfway --systems fencepost --settings local --faults mtu-all,64-kbit', {});

    expect(countRows(output, 'fencepost'), output).toBe(4);
  });

  test('the benchmark measures a takeover, and a fleet with lifelines keeps its leases', async (context) => {
    context.skip(nginxMissing !== undefined, nginxMissing);
    const output = await bench('dead-holder fleet-lifelines --systems fencepost --settings local', {});

    expect(output).toMatch(/TTL 5 min +\| fencepost /);
    expect(output.match(/\| fencepost +\| 1 +\| 0 /g), output).toHaveLength(11);
  });

  test('the Go driver passes go vet', async (context) => {
    if (goMissing !== undefined) context.skip(goMissing);
    await expect(run(['go', 'vet', './...'], join(ROOT, 'scripts/bench/load/go'))).resolves.not.toContain('.go:');
  });

  test('the benchmark measures each installed system, names the others, and leaves no files', async (context) => {
    if (goMissing !== undefined) context.skip(goMissing);
    const home = temporaryFolder();
    const rows = {
      fencepost: 13,
      go: 6,
      unary: 4,
      java: javaMissing === undefined ? 6 : 0,
      python: pythonMissing === undefined ? 6 : 0,
      etcd: ETCD.isHere ? 8 : 0,
      zookeeper: existsSync('/usr/share/java/zookeeper.jar') ? 8 : 0,
    };

    const output = await bench('cycles open-loop contended follower watchers --loads 1x4,3x1', { TMPDIR: home });

    for (const [system, count] of Object.entries(rows)) {
      expect(countRows(output, system), output).toBe(count);
      expect(output.includes(`Skipping ${system}`), output).toBe(count === 0);
    }
    expect(await readdir(home)).toEqual([]);
  });

  test('the benchmark measures whole jobs in each language, beside etcd and the advisory lock', async (context) => {
    const missing = goMissing ?? pythonMissing ?? javaMissing ?? POSTGRES.find(({ bin }) => bin === undefined)?.name;
    if (missing !== undefined) context.skip(missing);

    const output = await bench('jobs', {});

    for (const system of ['fencepost', 'go', 'python', 'java', 'go-column', 'advisory'])
      expect(countRows(output, system), output).toBe(4);
    expect(countRows(output, 'etcd'), output).toBe(ETCD.isHere ? 4 : 0);
  });

  test.for([
    {
      line: 'fleet --settings network',
      harmless: ['start', 'idle', 'leader paused', 'leader killed', 'rolling restart', 'idle again'],
    },
    // A change may still be on its way at the end of a short phase.
    { line: 'fleet-watch --settings local', harmless: ['idle again'] },
  ])('no client loses a lease or a change in $line', async ({ line, harmless }, context) => {
    const missing = goMissing ?? pythonMissing ?? javaMissing;
    if (missing !== undefined) context.skip(missing);
    const clients = ['fencepost', 'go', 'python', 'java'];

    const output = await bench(`${line} --systems ${clients.join()},etcd`, {});

    for (const client of clients)
      for (const phase of harmless) expect(output).toMatch(new RegExp(`\\| ${phase} +\\| ${client} +\\| 1 +\\| 0 `));
    expect(countRows(output, 'etcd'), output).toBe(ETCD.isHere ? 6 : 0);
    expect(output.includes('nodes ÷ etcd'), output).toBe(ETCD.isHere);
  });
}
