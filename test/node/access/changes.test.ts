/** What the client and the command line see when the access file of a running cluster changes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Client, connect, type ConnectOptions } from '../../../src/client/index.js';
import { withBearer } from '../../../src/client/rpc/bearer.js';
import { PLAIN } from '../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../src/client/rpc/unary-channel.js';
import { newBearerToken } from '../../../src/node/access/new-token.js';
import { acquireOf } from '../../server/pipeline/kit.js';
import { until } from '../../support/until.js';
import { type AccessCluster, type AccessNode, ADMIN, startCluster } from './kit.js';

const TTL_MS = 6_000;
const WAIT = { waitMs: 600_000 };
const { token, hash } = newBearerToken();
const app = (holder: readonly string[], tokenHashes = [hash]): object[] => [{ name: 'app', tokenHashes, holder }];

let cluster: AccessCluster;

beforeAll(async () => {
  cluster = await startCluster(app(['a/', 'b/']), undefined);
  return () => cluster.stop();
});

function clientAt({ address }: AccessNode, options: Partial<ConnectOptions> = { bearerToken: token }): Client {
  const client = connect({ endpoints: [address], ...options });
  onTestFinished(() => client.close());
  return client;
}

async function loadOnBoth(principals: readonly object[]): Promise<void> {
  await Promise.all([cluster.leader.load(principals), cluster.follower.load(principals)]);
}

/** Has the operator hold `domain`, and queues `clients` behind it. Each result is a lease or an error. */
async function queueUp(domain: string, clients: readonly Client[]) {
  const admin = clientAt(cluster.leader, { bearerToken: ADMIN.token });
  const blocker = await admin.acquire(domain);
  const results = clients.map((client) => client.acquire(domain, WAIT).catch((error: unknown) => error));
  await until('the waiters', async () => (await admin.get(domain)).waiters.length === clients.length);
  return { admin, blocker, results };
}

/** Starts an observer. `next` resolves with the domain of the next grant, or with the observer's error. */
async function observing(client: Client, prefix: string): Promise<{ readonly next: Promise<unknown> }> {
  const observations = client.observe(prefix);
  await observations.next();
  const next = async (): Promise<unknown> => {
    for await (const { changes } of observations)
      for (const change of changes) if (change.type === 'granted') return change.lease.domain;
    return undefined;
  };
  return { next: next().catch((error: unknown) => error) };
}

const onBothTransports = (node: AccessNode, options: Partial<ConnectOptions> = { bearerToken: token }): Client[] => [
  clientAt(node, options),
  clientAt(node, { ...options, transport: 'unary' }),
];

/** Runs the built program, because `run` starts its watchdog from a built file. */
async function cli(line: string, environment: Record<string, string>) {
  const env = { PATH: process.env['PATH'], FENCEPOST_ENDPOINTS: cluster.leader.address, ...environment };
  const child = spawn(process.execPath, ['dist/cli/main.js', ...line.split(' ')], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  onTestFinished(() => void child.kill());
  const [err] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  return { code: child.exitCode, err };
}

describe('a change of the access file', () => {
  it('that removes a principal ends its waits and watches, and it gets no grant', async () => {
    await loadOnBoth(app(['a/', 'b/']));
    const { admin, blocker, results } = await queueUp('a/removed', onBothTransports(cluster.follower));
    const { next } = await observing(clientAt(cluster.follower), 'a/');
    await cluster.follower.load([]);
    const denial = { name: 'ClusterError', code: 'UNAUTHENTICATED', retryable: false };
    expect(await Promise.all([...results, next])).toMatchObject([denial, denial, denial]);
    await blocker.release();
    expect((await admin.get('a/removed')).lease).toBeUndefined();
  });

  it('at the leader alone ends the waits that a follower has forwarded', async () => {
    await loadOnBoth(app(['a/', 'b/']));
    const { admin } = await queueUp('a/forwarded', []);
    const channel = openGrpcChannel(
      cluster.follower.address,
      withBearer(PLAIN, () => token),
    );
    onTestFinished(() => {
      channel.close();
    });
    // This one poll stays open for 20 s, whereas a client would soon poll again and be denied then.
    const call = { ...acquireOf('a/forwarded', WAIT), ttlMs: 60_000 };
    const reply = new Promise((resolve) => channel.send(call, 60_000, resolve));
    await until('the waiter', async () => (await admin.get('a/forwarded')).waiters.length === 1);
    await cluster.leader.load(app(['b/']));
    expect(await reply).toMatchObject({ failure: { reason: 'PERMISSION_DENIED', outcome: 'unknown' } });
  });

  it('that removes one prefix costs only the leases, waits and watches under it', async () => {
    await loadOnBoth(app(['a/', 'b/']));
    const clients = onBothTransports(cluster.leader);
    const client = clientAt(cluster.leader);
    const denied = await queueUp('a/wait', clients);
    const allowed = await queueUp('b/wait', clients.slice(0, 1));
    const [lost, kept] = await Promise.all([
      client.acquire('a/held', { ttlMs: TTL_MS }),
      client.acquire('b/held', { ttlMs: TTL_MS }),
    ]);
    const loss = once(lost.signal, 'abort');
    const command = cli(`run a/run --ttl-ms ${TTL_MS} -- sleep 600`, { FENCEPOST_BEARER_TOKEN: token });
    await until('the command has its lease', async () => (await client.get('a/run')).lease !== undefined);
    const [watchOfA, watchOfB] = [await observing(client, 'a/'), await observing(client, 'b/')];
    await cluster.leader.load(app(['b/']));
    const denial = { code: 'PERMISSION_DENIED' };
    expect(await Promise.all([...denied.results, watchOfA.next])).toMatchObject([denial, denial, denial]);
    await allowed.blocker.release();
    expect(await Promise.all([...allowed.results, watchOfB.next])).toMatchObject([{ domain: 'b/wait' }, 'b/wait']);
    await loss;
    expect(lost.signal.reason).toMatchObject({ code: 'LEASE_LOST', ended: undefined, cause: denial });
    expect(await command).toMatchObject({ code: 124, err: expect.stringContaining('PERMISSION_DENIED') as string });
    await until('the expiry', async () => (await denied.admin.get('a/held')).lease === undefined, { everyMs: 50 });
    expect(kept.isHeld()).toBe(true);
  });

  it('that completes a rotation interrupts no lease, wait or watch', async () => {
    const fresh = newBearerToken();
    const bearerTokenFile = join(cluster.folder, 'token');
    writeFileSync(bearerTokenFile, `${token}\n`);
    await loadOnBoth(app(['b/'], [hash, fresh.hash]));
    const client = clientAt(cluster.leader, { bearerTokenFile });
    const held = await client.acquire('b/owned');
    const piped = await queueUp('b/rotated', [client]);
    const unary = await queueUp('b/rotated-unary', [clientAt(cluster.leader, { bearerTokenFile, transport: 'unary' })]);
    const { next } = await observing(client, 'b/');
    writeFileSync(bearerTokenFile, fresh.token);
    const rereadAt = performance.now() + 1_000;
    await until('the time for which a client reuses its token has passed', () => performance.now() > rereadAt);
    await cluster.leader.load(app(['b/'], [fresh.hash]));
    expect(await client.renew(held.domain, held.token)).toMatchObject({ current: true });
    await piped.blocker.release();
    await Promise.all(piped.results);
    await unary.blocker.release();
    expect(await Promise.all([...piped.results, ...unary.results, next])).toMatchObject([
      { domain: 'b/rotated' },
      { domain: 'b/rotated-unary' },
      'b/rotated',
    ]);
  });
});

describe('a member without an access file', () => {
  it('serves local reads to anyone, but a leader with a file denies what it forwards', async () => {
    const client = clientAt(cluster.other, { bearerToken: ADMIN.token });
    expect(await client.get('a/free', 'local')).toMatchObject({ lease: undefined });
    await expect(client.changeMembers({ type: 'remove', node: 'n2' })).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      outcome: 'not-done',
      message: expect.stringContaining('node n3 has none') as string,
    });
  });
});

describe('the command line', () => {
  it('presents its token, and reports a denial without waiting', async () => {
    await loadOnBoth(app(['b/']));
    const environment = { FENCEPOST_BEARER_TOKEN: token };
    expect(await cli('acquire b/cli', environment)).toMatchObject({ code: 0 });
    expect(await cli('run b/run -- true', environment)).toMatchObject({ code: 0 });
    const denied = await cli('acquire a/cli --wait-ms 600000', environment);
    expect(denied.code).toBe(3);
    expect(denied.err).toMatch(/^PERMISSION_DENIED: acquire: token:app lacks the reader or holder role for "a\/cli"/);
    expect(await cli('run a/run --wait-ms 600000 -- true', environment)).toMatchObject({
      code: 125,
      err: expect.stringContaining('PERMISSION_DENIED') as string,
    });
  });

  it.each(['status', 'limits', 'member list', 'watch b/'])('%s says how to give a token', async (line) => {
    const { code, err } = await cli(line, {});
    expect(code).toBe(3);
    expect(err).toMatch(/^UNAUTHENTICATED: .*--bearer-token-file/s);
  });
});
