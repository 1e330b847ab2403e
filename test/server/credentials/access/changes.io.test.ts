/** What the client and the command line see when the access file of a running cluster changes. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Call, GetStatusAnswer } from '../../../../src/base/api.js';
import { type Client, connect, type ConnectOptions } from '../../../../src/client/index.js';
import { withBearer } from '../../../../src/client/rpc/bearer.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { PLAIN } from '../../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../../src/client/rpc/unary-channel.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { fencepost } from '../../../support/processes/package.js';
import { endWithTest } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { type AccessCluster, type AccessNode, ADMIN, startCluster } from './kit.js';

const TTL_MS = 6_000;
const WAIT = { waitMs: 600_000 };
const { token, hash } = newBearerToken();
const app = (holder: readonly string[], tokenHashes: unknown[] = [hash]): object[] => [
  { name: 'app', tokenHashes, holder },
];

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
  const env = { FENCEPOST_ENDPOINTS: cluster.leader.address, ...environment };
  const child = endWithTest(fencepost(line.split(' '), { env }));
  return { code: await child.exited, err: child.stderr };
}

describe('a change of the access file', () => {
  it('that removes a principal ends its waits and watches, and it gets no grant', async () => {
    await cluster.change(app(['a/', 'b/']));
    const { admin, blocker, results } = await queueUp('a/removed', onBothTransports(cluster.follower));
    const { next } = await observing(clientAt(cluster.follower), 'a/');
    await cluster.change([]);
    const denial = { name: 'ClusterError', code: 'UNAUTHENTICATED', retryable: false };
    expect(await Promise.all([...results, next])).toMatchObject([denial, denial, denial]);
    await blocker.release();
    expect((await admin.get('a/removed')).lease).toBeUndefined();
  });

  it('that removes one prefix costs only the leases, waits and watches under it', async () => {
    await cluster.change(app(['a/', 'b/']));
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
    await cluster.change(app(['b/']));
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
    await cluster.change(app(['b/'], [hash, fresh.hash]));
    const client = clientAt(cluster.leader, { bearerTokenFile });
    const held = await client.acquire('b/owned');
    const piped = await queueUp('b/rotated', [client]);
    const unary = await queueUp('b/rotated-unary', [clientAt(cluster.leader, { bearerTokenFile, transport: 'unary' })]);
    const { next } = await observing(client, 'b/');
    writeFileSync(bearerTokenFile, fresh.token);
    const rereadAt = performance.now() + 1_000;
    await until('the time for which a client reuses its token has passed', () => performance.now() > rereadAt);
    await cluster.change(app(['b/'], [fresh.hash]));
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

it('the expiry of a token ends its waits and watches', async () => {
  const lifetimeMs = 600_000;
  await cluster.change(app(['a/'], [{ hash, expires: new Date(Date.now() + lifetimeMs) }]));
  const { results } = await queueUp('a/expired', onBothTransports(cluster.follower));
  const { next } = await observing(clientAt(cluster.follower), 'a/');
  const now = Date.now;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + lifetimeMs);
  onTestFinished(() => {
    clock.mockRestore();
  });
  const denial = { code: 'UNAUTHENTICATED', message: expect.stringContaining('expired at') as string };
  expect(await Promise.all([next, ...results])).toMatchObject([denial, denial, denial]);
});

it('an acquire on a pipeline whose token has just expired is repeated with the new token', async () => {
  const [fresh, bearerTokenFile] = [newBearerToken(), join(cluster.folder, 'expiring')];
  await cluster.change(app(['a/'], [{ hash, expires: new Date(Date.now() + 600_000) }, fresh.hash]));
  writeFileSync(bearerTokenFile, token);
  const client = clientAt(cluster.leader, { bearerTokenFile });
  await client.acquire('a/before-expiry');
  writeFileSync(bearerTokenFile, fresh.token);
  const now = Date.now;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 600_000);
  onTestFinished(() => {
    clock.mockRestore();
  });
  expect((await client.acquire('a/after-expiry')).isHeld()).toBe(true);
});

describe('the status', () => {
  async function send({ address }: AccessNode, bearer: string, call: Call): Promise<Reply> {
    const channel = openGrpcChannel(
      address,
      withBearer(PLAIN, () => bearer),
    );
    const reply = await new Promise<Reply>((resolve) => channel.send(call, 20_000, resolve));
    channel.close();
    return reply;
  }

  async function statusAt(node: AccessNode, bearer: string): Promise<GetStatusAnswer> {
    const reply = await send(node, bearer, { type: 'getStatus', allMembers: true });
    return reply.type === 'answer' && reply.answer.type === 'getStatus' ? reply.answer : expect.unreachable();
  }

  it('names the caller, and shows nothing of other teams in quotas, alarms, warnings or peers', async () => {
    const tokenHashes = [{ hash: newBearerToken().hash, expires: '2020-01-01T00:00:00Z' }];
    await cluster.change([...app(['b/c/', 'a/', 'a/x/']), { name: 'secret', tokenHashes }]);
    const prefixQuotas = ['a/x/', 'b/', 'secret/'].map((prefix) => ({ prefix, leases: 100, waiters: 100 }));
    await send(cluster.leader, ADMIN.token, { type: 'changeLimits', change: { prefixQuotas } });
    for (const { lines } of [cluster.follower, cluster.other])
      await until('the quotas', () => JSON.stringify(lines).includes('secret/'));
    const own = await statusAt(cluster.leader, token);
    expect(own.caller).toEqual({ principal: 'token:app', readablePrefixes: ['a/', 'b/c/'], warnings: [] });
    expect(own.limits?.prefixQuotas).toEqual(prefixQuotas.slice(0, 2));
    expect(JSON.stringify(own)).not.toContain('secret');
    const all = await statusAt(cluster.leader, ADMIN.token);
    expect(all.caller).toMatchObject({
      readablePrefixes: [''],
      warnings: [expect.stringContaining('token:secret expired')],
    });
    expect(all.limits?.prefixQuotas).toEqual(prefixQuotas);
    expect(all.alarms.join()).toContain('secret/');
  });

  it('has the digest of each member, and an alarm while a file is invalid', async () => {
    const { leader, follower } = cluster;
    await cluster.change(app(['a/']));
    writeFileSync(follower.config.accessFile, '{');
    const alarm = 'the access file is invalid and was not loaded';
    await until('the alarm', async () => (await statusAt(follower, token)).alarms.join().includes(alarm), {
      everyMs: 100,
    });
    const { accessDigest, peers } = await statusAt(leader, token);
    expect(accessDigest).toMatch(/^[0-9a-f]{16}$/);
    expect(peers).toMatchObject([{ status: { accessDigest } }, { status: { accessDigest: 'none' } }]);
    expect(JSON.stringify(peers)).toContain(alarm);
    await follower.load(app(['b/']));
    expect(JSON.stringify(await statusAt(leader, token))).not.toContain(alarm);
  });
});

describe('a member without an access file', () => {
  it("enforces the cluster's rules, and raises an alarm", async () => {
    const { leader, other } = cluster;
    await until('the rules', () => other.enforced === leader.enforced);
    await expect(clientAt(other, {}).get('a/free', 'local')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    const admin = clientAt(other, { bearerToken: ADMIN.token });
    expect((await admin.acquire('a/through-other')).isHeld()).toBe(true);
    expect(JSON.stringify(await admin.status())).toContain('this node has no access file');
  });
});

describe('the command line', () => {
  it('presents its token, and reports a denial without waiting', async () => {
    await cluster.change(app(['b/']));
    const environment = { FENCEPOST_BEARER_TOKEN: token };
    expect(await cli('acquire b/cli', environment)).toMatchObject({ code: 0 });
    expect(await cli('run b/run -- true', environment)).toMatchObject({ code: 0 });
    const denied = await cli('acquire a/cli --wait-ms 600000', environment);
    expect(denied.code).toBe(3);
    expect(denied.err).toMatch(/^PERMISSION_DENIED: acquire: token:app lacks the holder role to acquire "a\/cli"/);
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
