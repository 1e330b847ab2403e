/**
 * Injects one fault after another into a container cluster under load. Each test shows that its fault took effect.
 * After each fault, all three nodes must serve again, both workers must make progress, and the checker must have found
 * no violation.
 */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, afterEach, type TestContext } from 'vitest';
import type { GetStatusAnswer } from '../../../../src/base/api.js';
import type { NodeId } from '../../../../src/base/ids.js';
import { now } from '../../chaos/clock.js';
import { EXTENDED_TAG, sized } from '../../../support/gate.js';
import { until } from '../../../support/until.js';
import { ContainerCluster, FLOOR_BYTES, NODES, others, SMALL } from './cluster.js';
import { buildImage, docker, inspect } from './engine.js';
import { Load } from './load.js';
import { Network, NETWORK_MISSING } from './network.js';
import { delay, drop, PACKETS_MISSING } from './packets.js';

const KILLS = Number(process.env['FENCEPOST_LEADER_KILLS'] ?? sized(1, 5));
/** The exit code after SIGKILL. */
const KILLED = 137;

const network = new Network();
const cluster = new ContainerCluster(network);
const load = new Load(network);
let failed = false;

beforeAll(async () => {
  if (NETWORK_MISSING !== undefined) return;
  await buildImage();
  await network.create();
  await cluster.start();
  await load.start(cluster);
  await load.untilWritten();
});

beforeEach((context) => {
  if (NETWORK_MISSING !== undefined) context.skip(NETWORK_MISSING);
  if (failed) context.skip('the cluster is as the failed test left it');
  context.onTestFailed(() => {
    failed = true;
  });
});

afterAll(async () => {
  try {
    cluster.close();
    await load.close();
    if (failed) for (const node of NODES) await writeFile(join(load.home, `${node}.log`), cluster.log(node));
  } finally {
    await network[Symbol.asyncDispose]();
  }
  if (failed) console.log(`notebooks and logs are kept in ${load.home}`);
  else await rm(load.home, { recursive: true, force: true });
});

/** Waits until one of the other two nodes is the leader and has granted a lease to both workers. */
async function untilReplaced(old: { readonly node: string; readonly term: number }): Promise<void> {
  const next = await cluster.untilLeader(others(old.node));
  expect(next.term).toBeGreaterThan(old.term);
  await load.untilGrantedAbove(next.lastRevision);
}

/** Waits until all three nodes follow one leader and apply its new grants to both workers. */
async function untilHealthy(): Promise<void> {
  const { lastRevision } = await cluster.untilLeader();
  await load.untilGrantedAbove(lastRevision);
  for (const node of NODES)
    await cluster.untilStatus(node, 'to catch up', (status) => status.appliedRevision > lastRevision);
}

/** Makes `node` the leader, unless it is. */
async function lead(node: string): Promise<void> {
  await until(`${node} to lead`, async () => {
    const leader = await cluster.untilLeader();
    if (leader.node !== node) await cluster.ask(leader.node, { type: 'transferLeadership', to: node as NodeId });
    return leader.node === node;
  });
}

/** Acquires a lease with the command line in a container. The lease is not renewed. */
async function acquire(words: string): Promise<{ readonly token: string }> {
  const line = `fencepost acquire ${words} --json --endpoints ${cluster.started.getNetworkEndpoints().join(',')}`;
  return (JSON.parse(await cluster.exec('inside', line)) as { lease: { token: string } }).lease;
}

/** Writes to the fenced resource under a lease and returns the response. */
async function write(lease: object, incarnation: string | undefined): Promise<unknown> {
  const body = JSON.stringify({ ...lease, cluster: 'attacked', incarnation });
  return (await fetch(`${load.resource}/write`, { method: 'POST', body })).json();
}

async function expectRecovery({ task }: TestContext): Promise<void> {
  if (task.result?.state !== 'pass') return;
  await Promise.all([untilHealthy(), load.untilWritten()]);
  expect(load.violations()).toEqual([]);
}

it('the internal network publishes no ports', () => {
  expect(() => cluster.started.getEndpoints()).toThrow('Use getNetworkEndpoints()');
});

describe('a cluster under load', () => {
  afterEach(expectRecovery);

  it(`survives ${KILLS} leader kills`, { timeout: 180_000 + KILLS * 20_000, tags: [EXTENDED_TAG] }, async () => {
    expect(KILLS, 'FENCEPOST_LEADER_KILLS').toBeGreaterThan(0);
    const gaps: number[] = [];
    while (gaps.length < KILLS) {
      const { term } = await cluster.untilLeader();
      const node = await cluster.started.killLeader();
      const from = now();
      expect(await inspect(network.fullName(node), '.State.ExitCode')).toBe(String(KILLED));
      await untilReplaced({ node, term });
      gaps.push(Math.round(now() - from));
      await cluster.dockerCommand('start', node);
    }
    gaps.sort((a, b) => a - b);
    console.log(
      `from the leader's death to new grants for both workers: median ${gaps[KILLS >> 1] ?? 0} ms, most ${Math.max(...gaps)} ms`,
    );
  });
});

describe('the same cluster', { tags: ['full'] }, () => {
  afterEach(expectRecovery);

  it('grants an expired lease again while the leader is paused, and the resource rejects the old holder', async () => {
    const [, incarnation] = /incarnation +(\w+)/.exec(await cluster.exec('n1', 'fencepost status')) ?? [];
    const leader = await cluster.untilLeader();
    const old = await acquire('paused --ttl-ms 8000');
    expect(await write(old, incarnation)).toEqual({ status: 'applied' });
    await cluster.dockerCommand('pause', leader.node);
    const [next] = await Promise.all([acquire('paused --wait-ms 90000'), untilReplaced(leader)]);
    await cluster.dockerCommand('unpause', leader.node);
    expect(Number(next.token)).toBeGreaterThan(Number(old.token));
    expect(await write(next, incarnation)).toEqual({ status: 'applied' });
    expect(await write(old, incarnation)).toEqual({ status: 'stale' });
    const askWoken = cluster.exec(leader.node, `fencepost verify paused ${old.token} --endpoints 127.0.0.1:7101`);
    await expect(askWoken).rejects.toMatchObject({ code: 1, stderr: '' });
  });

  it('replaces a disconnected leader, which stays live but is not ready', async () => {
    const leader = await cluster.untilLeader();
    const probe = (path: string) =>
      cluster.exec(leader.node, `fencepost-probe ${path}`).then(
        () => true,
        () => false,
      );
    await until('the leader to be ready', () => probe('/readyz'));
    await docker('network', 'disconnect', network.name, network.fullName(leader.node));
    await untilReplaced(leader);
    await until('the old leader not to be ready', async () => !(await probe('/readyz')));
    expect(await probe('/livez')).toBe(true);
    await docker('network', 'connect', network.name, network.fullName(leader.node));
    await network.locate(leader.node);
  });

  it.for([
    ['from its peers', 'input', 'saddr'],
    ['to its peers', 'output', 'daddr'],
  ] as const)(
    'replaces a leader that loses all packets %s but is reachable by clients',
    async ([, hook, field], context) => {
      if (PACKETS_MISSING !== undefined) context.skip(PACKETS_MISSING);
      const leader = await cluster.untilLeader();
      const peers = await Promise.all(others(leader.node).map((node) => network.locate(node)));
      await using cut = await drop(network.fullName(leader.node), hook, `ip ${field} { ${peers.join(', ')} }`);
      await cluster.untilStatus(leader.node, 'to step down', ({ role }) => role !== 'leader');
      await untilReplaced(leader);
      expect(await cut.count()).toBeGreaterThan(0);
    },
  );

  it("keeps granting when the leader's packets take 40 ± 10 ms each way and 10% are lost", async (context) => {
    if (PACKETS_MISSING !== undefined) context.skip(PACKETS_MISSING);
    const { node } = await cluster.untilLeader();
    const delayed = await delay(network.fullName(node), 40, 10);
    context.onTestFinished(async () => {
      await delayed[Symbol.asyncDispose]();
    });
    for (let call = 0; call < 10; call++) {
      const from = now();
      await cluster.untilStatus(node, 'to answer', () => true);
      expect(now() - from).toBeGreaterThan(55);
    }
    await using loss = await drop(network.fullName(node), 'input', 'iifname != lo numgen random mod 10 == 0');
    await until('100 lost packets', async () => {
      await untilHealthy();
      return (await loss.count()) >= 100;
    });
  });

  it('replaces a leader that alone is below the free-disk limit, and one that exits with 74 on a full disk', async () => {
    await lead(SMALL);
    await cluster.fillVolume(FLOOR_BYTES / 2);
    await cluster.untilStatus(SMALL, 'to raise the alarm', ({ alarms }) =>
      alarms.join().includes('less than the floor'),
    );
    await load.untilGrantedAbove((await cluster.untilLeader(others(SMALL))).lastRevision);
    await cluster.freeVolume();
    await cluster.untilStatus(SMALL, 'to clear the alarm', ({ alarms }) => alarms.length === 0);
    await lead(SMALL);
    await cluster.fillVolume(0);
    expect(await cluster.exitCode(SMALL)).toBe(74);
    expect(cluster.log(SMALL)).toMatch(/no space left/i);
    await load.untilGrantedAbove((await cluster.untilLeader(others(SMALL))).lastRevision);
    await cluster.freeVolume();
    await cluster.dockerCommand('start', SMALL);
  });

  it.for([
    ['stop', 0],
    ['kill', KILLED],
  ] as const)('keeps a lease when all nodes restart at other addresses after docker %s', async ([command, code]) => {
    const { token } = await acquire(`${command} --ttl-ms 300000`);
    const addresses = () => Promise.all(NODES.map(async (node) => ({ node, address: await network.locate(node) })));
    const before = await addresses();
    await cluster.dockerCommand(command, ...NODES);
    for (const node of NODES) expect(await cluster.exitCode(node)).toBe(code);
    // The engine gives out the lowest address that is free.
    for (const { node } of [...before].sort((a, b) => b.address.localeCompare(a.address)))
      await cluster.dockerCommand('start', node);
    expect(await addresses()).not.toEqual(before);
    await cluster.untilLeader();
    await cluster.exec('n1', `fencepost verify ${command} ${token}`);
  });

  it('readmits a leader that lost its volume, with the command that the node logs', async () => {
    await lead('n2');
    const seat = ({ members }: GetStatusAnswer) => members.find(({ node, voter }) => node === 'n2' && voter)?.directory;
    const lost = seat(await cluster.untilLeader());
    await cluster.restartEmpty('n2');
    const printed = (): string => /run \\"(fencepost member replace [^\\]+)/.exec(cluster.log('n2'))?.[1] ?? '';
    await cluster.untilStatus('n2', 'to print a command', ({ alarms }) => alarms.length > 0 && printed() !== '');
    expect(seat(await cluster.untilLeader(others('n2')))).toBe(lost);
    await cluster.exec('n1', printed());
    expect([lost, undefined]).not.toContain(seat(await cluster.untilLeader()));
    // Without n1, a grant is possible only if the replacement node votes.
    await cluster.dockerCommand('kill', 'n1');
    await load.untilGrantedAbove((await cluster.untilLeader(others('n1'))).lastRevision);
    await cluster.dockerCommand('start', 'n1');
  });
});

it('after all faults, the history has no violation and all nodes have the same state', async () => {
  await load.finish();
  console.log(load.counts);
  expect(load.violations()).toEqual([]);
  const { grants, claims, writes, observed, searched, undecided } = load.counts;
  for (const count of [grants, claims, writes, observed]) expect(count).toBeGreaterThan(0);
  expect(searched).toBeGreaterThan(undecided);
  await until('all to be at one revision', async () => {
    const states = await Promise.all(NODES.map((node) => cluster.ask(node, { type: 'getStateHash' })));
    if (states.some((state) => state === undefined || state.revision !== states[0]?.revision)) return false;
    expect(new Set(states.map((state) => state?.hash)).size).toBe(1);
    return true;
  });
  // No volume was restored from a copy, so a lost acknowledged entry would mean that it was never durable.
  for (const node of NODES) expect(cluster.log(node)).not.toContain('although it acknowledged');
});
