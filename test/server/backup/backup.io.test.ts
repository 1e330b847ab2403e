/** Runs the backup commands against nodes with real disks and sockets. */
import { randomUUID } from 'node:crypto';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { AcquireAnswer, AcquireCall, Call } from '../../../src/base/api.js';
import type { Domain, NodeId, RequestId } from '../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import type { CallResponse } from '../../../src/cli/connection/cluster.js';
import { connect } from '../../../src/cli/connection/connect.js';
import type { StartConfig } from '../../../src/server/config/types.js';
import { createLog } from '../../../src/server/log/log.js';
import { Node } from '../../../src/server/node/node.js';
import { systemPorts } from '../../../src/server/node/ports.js';
import type { Context } from '../../../src/core/replica/state.js';
import { readMember } from '../../../src/server/storage/open.js';
import { freeAddress, freePort } from '../../../src/testing/processes/ports.js';
import { run } from '../../cli/kit.js';
import { hashState } from '../../support/hash-state.js';
import { until } from '../../support/until.js';
import { configOf } from '../config/kit.js';

const cleanUp: (() => Promise<unknown>)[] = [];
let home = '';

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-backup-'));
  cleanUp.push(() => rm(home, { recursive: true }));
});

afterEach(async () => {
  for (const each of cleanUp.splice(0).reverse()) await each();
});

class TestNode {
  config: StartConfig;
  log = '';
  context: Context | undefined;
  stop: () => Promise<void> = () => Promise.resolve();

  constructor(config: StartConfig) {
    this.config = config;
  }

  async start(): Promise<void> {
    let ends: () => void = () => undefined;
    const ended = new Promise<void>((resolve) => (ends = resolve));
    const log = createLog('info', {}, { write: (line) => (this.log += line) });
    const node = new Node(this.config, 'test', log, ends, {
      ...systemPorts,
      onReplicaStarted: ({ context }) => (this.context = context),
    });
    await node.start();
    this.stop = async () => {
      node.stop();
      await ended;
    };
    cleanUp.push(this.stop);
  }

  async call<C extends Call>(call: C): Promise<CallResponse<C>> {
    const cluster = connect([this.config.clientAddress], 60_000);
    try {
      return await cluster.call(call);
    } finally {
      cluster.close();
    }
  }

  async outcome(call: AcquireCall): Promise<AcquireAnswer['outcome']> {
    return (await this.call(call)).answer.outcome;
  }

  /** Repeats the call until it is granted, and returns its token. */
  token(call: AcquireCall): Promise<Revision> {
    return until(`${call.domain} is granted`, async () => {
      const outcome = await this.outcome(call);
      return outcome.type === 'granted' && outcome.lease.token;
    });
  }
}

/** Configures one cluster on new ports. The data directories are named after `generation` and the nodes. */
async function nodes<const Names extends readonly string[]>(generation: string, ...names: Names) {
  const configs: StartConfig[] = [];
  for (const name of names) {
    const [peer, client] = [await freeAddress(), await freeAddress()];
    configs.push(configOf(name as NodeId, join(home, `${generation}-${name}`), peer, client));
  }
  const more = {
    members: configs.flatMap(({ members }) => members),
    heartbeatMs: 50,
    electionMinMs: 200,
    electionMaxMs: 400,
  };
  return configs.map((config) => new TestNode({ ...config, ...more })) as { [At in keyof Names]: TestNode };
}

function acquire(domain: string, more: Partial<AcquireCall> = {}): AcquireCall {
  const terms = { holder: 'h', ttlMs: 600_000, waitMs: 0, metadata: [], coolDownMs: 0, slots: 1 };
  const requestId = randomUUID() as RequestId;
  return { type: 'acquire', domain: domain as Domain, requestId, seenRevision: ZERO_REVISION, ...terms, ...more };
}

/** Runs a command that must succeed, and returns its JSON output. */
async function fencepost(line: string): Promise<Record<string, unknown>> {
  const { code, out, err } = await run(`${line} --json`, undefined, { folder: home });
  expect(code, `${out}\n${err}`).toBe(0);
  return JSON.parse(out) as Record<string, unknown>;
}

async function failure(line: string, code = 1): Promise<string> {
  const result = await run(line, undefined, { folder: home });
  expect(result).toMatchObject({ code, out: '' });
  return result.err;
}

const ENDED = { type: 'ended', ended: { reason: 'earlier_history' } };

it('a current backup from a follower is restored on other machines, and reaches a member that is added later', async () => {
  const old = await nodes('old', 'n1', 'n2');
  for (const node of old) await node.start();
  const [held, slot] = [acquire('orders'), acquire('pool', { slots: 3 })];
  await old[0].token(slot);
  const saved = await old[0].token(held);
  const follower = old.find(({ context }) => context?.leadership === undefined) ?? old[0];
  // The grant is less than a second old, so the follower's snapshot does not have it yet.
  const endpoints = `127.0.0.1:${await freePort()},${follower.config.clientAddress}`;
  const backup = await fencepost(`snapshot save a.backup --endpoints ${endpoints}`);
  expect(backup).toMatchObject({ node: follower.config.nodeId, origin: 'linearizable', cluster: 'test' });
  expect(await fencepost('snapshot inspect a.backup')).toMatchObject({ ...backup, leases: 2, holdMs: 612_000 });
  const later = await old[0].token(acquire('after-the-backup'));

  const restored = await nodes('new', 'n1', 'n2');
  for (const node of restored) {
    await fencepost(`snapshot restore a.backup --data-dir ${node.config.dataDir} --floor 1 --grant-freeze 0s`);
    await node.start();
  }
  const [first, second] = restored;
  await until('the old cluster is noticed', () => first.log.includes('still runs cluster'));
  expect(first.context).toBeUndefined();
  await Promise.all(old.map((node) => node.stop()));

  expect(await first.token(acquire('orders'))).toBeGreaterThan(later);
  expect(await second.outcome(held)).toMatchObject({ ...ENDED, ended: { ...ENDED.ended, lease: { token: saved } } });
  expect(await second.outcome(slot)).toMatchObject(ENDED);
  expect(await second.outcome(acquire('pool', { slots: 2 }))).toMatchObject({ reason: 'slots_differ' });

  const [added] = await nodes('new', 'n3');
  added.config = { ...added.config, form: false };
  await added.start();
  const change = { type: 'add', node: added.config.nodeId, peerAddress: added.config.peerAddress } as const;
  await until(
    'n3 is added',
    async () => (await first.call({ type: 'changeMembers', change, force: false })).answer.done,
  );
  const states = () => [first, second, added].flatMap(({ context }) => context?.lease ?? []);
  await until(
    'all have one revision',
    () => states().filter(({ revision }) => revision === states()[0]?.revision).length === 3,
  );
  expect(new Set(states().map(hashState)).size).toBe(1);
  expect(added.log).toContain('installed a snapshot');
});

it('one backup that is restored twice freezes grants and gives higher tokens each time', async () => {
  const [old] = await nodes('old', 'n1');
  await old.start();
  const tokens = [await old.token(acquire('orders'))];
  await fencepost(`snapshot save a.backup --endpoints ${old.config.clientAddress}`);
  await old.stop();
  const incarnations = new Set([old.context?.genesis.incarnation]);
  for (const generation of ['first', 'second', 'frozen']) {
    const [node] = await nodes(generation, 'n1');
    const hold = `--floor 1 --grant-freeze ${generation === 'frozen' ? '1m' : '50ms'}`;
    await fencepost(`snapshot restore a.backup --data-dir ${node.config.dataDir} ${hold}`);
    await node.start();
    if (generation === 'frozen') expect(await node.outcome(acquire('other'))).toMatchObject({ reason: 'recovering' });
    else tokens.push(await node.token(acquire('orders')));
    incarnations.add(node.context?.genesis.incarnation);
    await node.stop();
  }
  expect(tokens).toEqual([...new Set(tokens)].sort((left, right) => left - right));
  expect(incarnations.size).toBe(4);

  await truncate(join(home, 'a.backup'), 200);
  expect(await failure('snapshot inspect a.backup')).toContain('is truncated');
  expect(await failure('snapshot restore a.backup --data-dir damaged --floor 1 --grant-freeze 0s')).toContain(
    'is truncated',
  );
  expect(await readdir(home)).not.toContain('damaged');
});

it("recover uses a survivor's log beyond its snapshot, and keeps the survivor's data", async () => {
  const [survivor, lost] = await nodes('old', 'n1', 'n2');
  for (const node of [survivor, lost]) await node.start();
  await survivor.token(acquire('first'));
  const { dataDir, clientAddress, cluster, nodeId } = survivor.config;
  const recover = `recover --from ${dataDir} --save r.backup --data-dir new-n1 --floor 1 --grant-freeze 0s`;
  await lost.stop();
  await until(
    'the survivor has no leader',
    async () => (await survivor.call({ type: 'getStatus' })).answer.leader === undefined,
  );
  expect(await failure(`snapshot save a.backup --endpoints ${clientAddress}`, 3)).toMatch(/--local.*NO_LEADER/s);
  expect(await fencepost(`snapshot save a.backup --local --endpoints ${clientAddress}`)).toMatchObject({
    origin: 'local',
  });
  expect(await failure(recover)).toContain('another process has this data directory open');

  await lost.start();
  // Without snapshots, this grant stays in the log only.
  Object.assign(survivor.context?.options ?? {}, { snapshotAfterMs: Infinity });
  const inLogOnly = acquire('last');
  const last = await survivor.token(inLogOnly);
  await Promise.all([survivor.stop(), lost.stop()]);
  await cp(dataDir, join(home, 'copy'), { recursive: true });
  const before = await readMember(join(home, 'copy'), { cluster, node: nodeId });
  expect(JSON.stringify(before.records)).not.toContain('"last"');

  const result = await fencepost(recover);
  expect(result).toMatchObject({ origin: 'survivor', leases: 2 });
  expect(await readMember(dataDir, { cluster, node: nodeId })).toEqual(before);
  const file = await readFile(join(home, 'r.backup'));
  expect(await failure(recover)).toContain('r.backup: already exists');
  expect(await readFile(join(home, 'r.backup'))).toEqual(file);
  expect(await fencepost('snapshot restore r.backup --data-dir new-n2 --floor 1 --grant-freeze 0s')).toMatchObject({
    stateDigest: result['stateDigest'],
  });

  const recovered = await nodes('new', 'n1', 'n2');
  for (const node of recovered) await node.start();
  expect(await recovered[1].outcome(inLogOnly)).toMatchObject(ENDED);
  expect(await recovered[1].token(acquire('last'))).toBeGreaterThan(last);

  // LevelDB fails in the same way on a read-only volume snapshot.
  await rm(join(home, 'copy/database/LOCK'));
  await mkdir(join(home, 'copy/database/LOCK'));
  expect(await failure('recover --from copy --save c.backup --data-dir c --floor 1 --grant-freeze 0s')).toContain(
    'recover from a writable copy',
  );
  await truncate(join(home, 'copy/MARK'), 3);
  expect(await failure('recover --from copy --save c.backup --data-dir c --floor 1 --grant-freeze 0s')).toMatch(
    /MARK.*Recover from another member/,
  );
});

/** Returns a stopped single node on which `job` has run once. */
async function afterOneRun(): Promise<TestNode> {
  const [old] = await nodes('old', 'n1');
  await old.start();
  const job = acquire('job');
  await old.call({ type: 'release', lease: { domain: job.domain, token: await old.token(job) } });
  await old.stop();
  return old;
}

async function historyOfJob(node: TestNode): Promise<unknown> {
  await node.token(acquire(randomUUID()));
  return await until('the node is up to date', async () => {
    const { out } = await run(`history job --json --endpoints ${node.config.clientAddress}`, undefined, { connect });
    return !out.includes('behind') && (JSON.parse(out) as object);
  });
}

it('move copies the history', async () => {
  await afterOneRun();
  const [next] = await nodes('new', 'n1');
  await fencepost(`move --from old-n1 --data-dir new-n1 --members n1=${next.config.peerAddress}`);
  // The log is short, so its replay would find the tenure even without the copy.
  expect(await readdir(join(home, 'new-n1/history'))).toEqual(await readdir(join(home, 'old-n1/history')));
  await next.start();
  expect(await historyOfJob(next)).toMatchObject({ tenures: [{ reason: 'released' }], gaps: [{ reason: 'outage' }] });
});

it('move succeeds with a warning if it cannot copy the history', async () => {
  const folder = join((await afterOneRun()).config.dataDir, 'history');
  await rm(folder, { recursive: true });
  await writeFile(folder, '');
  const { history } = await fencepost('move --from old-n1 --data-dir new-n1 --members n1=127.0.0.1:1');
  expect(history).toEqual({ files: 0, problem: expect.stringContaining('ENOTDIR') as string });
});

it('recover copies the history, which outlasts a repeated restore, and every member serves it', async () => {
  await afterOneRun();
  await fencepost('recover --from old-n1 --save r.backup --data-dir new-n1 --floor 1 --grant-freeze 0s');
  for (const name of ['n1', 'n2'])
    await fencepost(`snapshot restore r.backup --data-dir new-${name} --floor 1 --grant-freeze 0s`);
  const recovered = await nodes('new', 'n1', 'n2');
  for (const node of recovered) await node.start();
  const gap = { reason: 'before_bootstrap' };
  for (const node of recovered)
    expect(await historyOfJob(node)).toMatchObject({ tenures: [{ reason: 'released' }], gaps: [gap, gap] });
});

it("the restore of another cluster's backup removes a recovered history", async () => {
  for (const name of ['a', 'b']) {
    const { dataDir } = (await afterOneRun()).config;
    await fencepost(`recover --from old-n1 --save ${name}.backup --data-dir ${name} --floor 1 --grant-freeze 0s`);
    await rm(dataDir, { recursive: true });
  }
  expect(await readdir(join(home, 'a'))).toContain('history');
  await fencepost('snapshot restore b.backup --data-dir a --floor 1 --grant-freeze 0s');
  expect(await readdir(join(home, 'a'))).toEqual(['RESTORE']);
});

it('recover keeps its directories apart if a symbolic link names one of them', async () => {
  await mkdir(join(home, 'old'));
  await symlink('old', join(home, 'link'));
  expect(await failure('recover --from link --data-dir old/new --save a --floor 1 --grant-freeze 0s', 2)).toContain(
    'must be outside --from',
  );
  expect(await failure('recover --from c --data-dir link --save old/a --floor 1 --grant-freeze 0s', 2)).toContain(
    '--save must be outside',
  );
});

it.each([
  ['snapshot', 2, 'the subcommand must be one of save, inspect, restore'],
  ['snapshot save', 2, 'the file is missing'],
  ['snapshot save -', 2, 'the file cannot be -'],
  ['snapshot inspect backups/', 2, 'names a directory'],
  ['recover --from c --data-dir d --save backups/', 2, 'names a directory'],
  ['snapshot inspect a --floor 5', 2, '--floor applies only to restore'],
  ['snapshot restore a', 2, '--data-dir is missing'],
  ['snapshot restore a --data-dir d --floor=', 2, '--floor is missing: give the highest floor'],
  ['recover --from c --data-dir d --save a --floor 1', 2, '--grant-freeze is missing: give the longest TTL'],
  ['snapshot inspect missing', 1, 'FILE_ERROR: snapshot: ENOENT'],
  ['recover --data-dir d', 2, '--from is missing'],
  ['recover --from d --data-dir d --save a --floor 1 --grant-freeze 0s', 2, '--data-dir must be outside --from'],
  [
    'recover --from c --data-dir d --save d/a --floor 1 --grant-freeze 0s',
    2,
    '--save must be outside both data directories',
  ],
  ['recover --from c --data-dir d --save a --floor 1 --grant-freeze 0s', 1, 'holds no member'],
])('"%s" exits with %i and changes nothing', async (line, code, text) => {
  expect(await failure(line, code)).toContain(text);
  expect(await readdir(home)).toEqual([]);
});

it('a restore warns about semaphores and keeps a hold, which end-cool-down ends', async () => {
  const [[old], [next]] = [await nodes('old', 'n1'), await nodes('new', 'n1')];
  await old.start();
  const job = acquire('daily', { minHoldMs: 3_600_000 });
  await old.token(acquire('pool', { slots: 3 }));
  await old.call({ type: 'release', lease: { domain: job.domain, token: await old.token(job) } });
  await fencepost(`snapshot save a.backup --endpoints ${old.config.clientAddress}`);
  await old.stop();
  const { warnings } = await fencepost('snapshot restore a.backup --data-dir new-n1 --floor 1 --grant-freeze 0s');
  expect(warnings).toEqual([expect.stringContaining('loses the added slots')]);
  await next.start();
  expect(await next.outcome(acquire('daily'))).toMatchObject({ reason: 'cool_down' });
  const end = async () =>
    await run(`end-cool-down daily --note again --endpoints ${next.config.clientAddress}`, undefined, { connect });
  expect(await end()).toMatchObject({ code: 0 });
  expect(await end()).toMatchObject({ code: 1, out: expect.stringContaining('not in a cool-down') as string });
  const token = await next.token(acquire('daily'));
  expect(await end()).toMatchObject({ code: 1, out: expect.stringContaining(`ends lease ${token}`) as string });
});
