/** `fencepost dev --control`: its protocol, and its cleanup after a kill. */
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isFree } from '../../src/cli/dev/local-cluster.js';
import { connect } from '../../src/client/index.js';
import { SILENT_LOGGER } from '../../src/client/lease/events.js';
import { Child } from '../support/processes/child.js';
import { fencepost, ROOT } from '../support/processes/package.js';
import { temporaryFolder } from '../support/cleanup.js';
import { until } from '../support/until.js';

async function controlled() {
  const folder = temporaryFolder();
  const child = fencepost(['dev', '--control', '--nodes', '1'], { stdio: 'pipe', env: { TMPDIR: folder } });
  const [ready = ''] = await child.untilLines(1);
  const [endpoint = ''] = (JSON.parse(ready) as { endpoints: string[] }).endpoints;
  return Object.assign(child, { folder, endpoint });
}

function untilGone(folder: string, endpoint: string): Promise<boolean> {
  return until('the node and its folder to vanish', async () => readdirSync(folder).length === 0 && isFree(endpoint));
}

it('responds to each line in order, survives bad ones, and stops at the end of its input', async () => {
  await using child = await controlled();
  await fencepost(['acquire', 'orders', '--ttl', '5m', '--endpoints', child.endpoint]).success();
  const failure = (text: string): object => ({ ok: false, error: expect.stringContaining(text) as unknown });
  const token: unknown = expect.stringMatching(/^\d+$/);
  const incarnation: unknown = expect.stringMatching(/^[0-9a-f]{32}$/);
  const lease = { domain: 'orders', token, issuer: 'fencepost:testing', cluster: 'testing', incarnation };
  const exchanges = [
    ['\uFEFF{"op":"leader","id":"a"}\r\n', { ok: true, id: 'a', node: 'n1' }],
    ['killLeader', failure('"op" is one of leader, killLeader')],
    ['null', failure('Expected a JSON object')],
    ['{"op":"toString"}', failure('Expected a JSON object')],
    ['{"op":"kill","id":"n1"}', failure('kill: "node" is missing. Name one of n1.')],
    ['{"op":"killLeader","node":"n1"}', failure('unknown field "node"')],
    ['{"op":"partition","nodes":"n1"}', failure('must be a list')],
    ['{"op":"partition","nodes":["n1"]}', failure('both sides need a node')],
    ['{"op":"release","domain":"orders"}', failure('orders was not superseded')],
    ['{"op":"supersede","domain":"orders"}', { ok: true, lease }],
    ['{"op":"release","domain":"orders"}', { ok: true }],
    ['{"op":"supersede","domain":"orders"}', failure('supersede: orders is not held.')],
  ] as const;
  child.process.stdin?.end(exchanges.map(([line]) => line).join('\n'));
  expect(await child.result()).toMatchObject({ code: 0, stderr: '' });
  expect(child.lines.slice(1).map((line): unknown => JSON.parse(line))).toMatchObject(exchanges.map(([, to]) => to));
  expect(readdirSync(child.folder)).toEqual([]);
});

it('ends leases, slots, readers, successors and minimum holds at a reset', async () => {
  await using child = await controlled();
  await using client = connect({ endpoints: [child.endpoint], logger: SILENT_LOGGER });
  const domains = async (): Promise<string[]> => {
    const names = [];
    for await (const { domain } of client.list()) names.push(domain);
    return names;
  };
  await (await client.acquire('job', { minHoldMs: 300_000 })).release();
  await client.acquire('held', { minHoldMs: 300_000, coolDownMs: 300_000 });
  await client.acquire('read', { shared: true });
  await client.acquire('superseded');
  await client.slots('gpu', 2).acquire();
  child.process.stdin?.write('{"op":"supersede","domain":"superseded"}\n');
  await child.untilLines(2);
  expect(await domains()).toEqual(['gpu#0', 'held', 'job', 'read', 'read#0', 'superseded']);
  child.process.stdin?.write('{"op":"reset"}\n');
  expect((await child.untilLines(3))[2]).toBe('{"ok":true}');
  expect(await domains()).toEqual([]);
});

it.each(['stop', 'SIGTERM', 'SIGKILL'] as const)('leaves no paused node and no folder after %s', async (end) => {
  await using child = await controlled();
  child.process.stdin?.write('{"op":"pause","node":"n1"}\n');
  await child.untilLines(2);
  expect(readdirSync(child.folder)).toHaveLength(1);
  if (end === 'stop') child.process.stdin?.write('{"op":"stop"}\n');
  else child.signal(end);
  expect(await child.untilExit()).toBe(end === 'SIGKILL' ? end : 0);
  await untilGone(child.folder, child.endpoint);
});

it('leaves nothing when a CommonJS test runner is killed with its process group', async () => {
  const folder = temporaryFolder();
  const test = `require('./dist/cjs/testing/index.js').startTestCluster({ nodes: 1 })
    .then((cluster) => console.log(cluster.endpoints[0]))`;
  await using runner = new Child(process.execPath, ['-e', test], {
    cwd: ROOT,
    detached: true,
    env: { TMPDIR: folder },
  });
  const [endpoint = ''] = await runner.untilLines(1);
  expect(await isFree(endpoint)).toBe(false);
  runner.signalGroup('SIGKILL');
  await untilGone(folder, endpoint);
});
