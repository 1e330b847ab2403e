/** Tests the client as a web server uses it: many calls at once, behind a load balancer, with JSON logs. */
import dns from 'node:dns';
import { getEventListeners, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect, type ConnectOptions } from 'fencepost';
import { startTestServer, type TestServer } from 'fencepost/testing';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';

const LONG = { ttlMs: 600_000 };

let server: TestServer;
let port: number;
beforeAll(async () => {
  server = await startTestServer();
  port = Number(server.endpoints[0]?.split(':')[1]);
});
afterAll(() => server.stop());

function clientOf(options: Partial<ConnectOptions> = {}): Client {
  const client = connect({ endpoints: server.endpoints, callTimeoutMs: 60_000, ...options });
  onTestFinished(() => client.close());
  return client;
}

async function proxy(): Promise<TcpProxy> {
  const made = await TcpProxy.start(port);
  onTestFinished(() => made.close());
  return made;
}

const viaJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
const errorOf = (work: Promise<unknown>): Promise<unknown> => work.catch((error: unknown) => error);

it('leases, results and errors survive JSON.stringify, with tokens as strings', async () => {
  const client = clientOf();
  const lease = await client.acquire('json', { ttlMs: 3_000 });
  const token = String(lease.token);
  expect(viaJson(lease)).toMatchObject({ domain: 'json', token, state: 'held' });
  expect(viaJson(await client.get('json'))).toMatchObject({ lease: { token } });
  expect(viaJson(await client.status())).toMatchObject([{ status: { base: expect.any(String) as string } }]);
  expect(viaJson(await errorOf(clientOf().acquire('json')))).toMatchObject({
    name: 'NotGrantedError',
    code: 'NOT_GRANTED',
    message: expect.stringContaining('json was not granted') as string,
    current: { token },
  });

  const lost = once(lease.signal, 'abort');
  const currentToken = String((await server.supersede('json')).token);
  await lost;
  expect(viaJson(lease.signal.reason)).toMatchObject({ code: 'LEASE_LOST', token });
  expect(viaJson(await client.verify('json', lease.token))).toMatchObject({ ended: { currentToken } });
  const changes: unknown[] = [];
  for await (const observation of client.observe('json', { from: lease.token })) {
    changes.push(...(viaJson(observation) as { changes: unknown[] }).changes);
    if (observation.revision >= BigInt(currentToken)) break;
  }
  expect(changes).toContainEqual(expect.objectContaining({ type: 'granted', revision: token }));
  expect(changes).toContainEqual(expect.objectContaining({ type: 'ended', token }));
});

it('an error says when the client is blocked by its own lease, and only then', async () => {
  const [client, twin] = [clientOf({ holder: 'same' }), clientOf({ holder: 'same' })];
  await client.acquire('nested', LONG);
  await expect(client.acquire('nested')).rejects.toThrow('this client already holds it');
  await expect(client.acquire('nested', { waitMs: 50 })).rejects.toThrow('not re-entrant');
  // The holder may be an unrelated request of this process, or the caller's own code.
  await expect(client.acquire('nested')).rejects.toThrow(/another task.*try again later.*set waitMs.*nested code/);
  await expect(client.acquire('nested', { waitMs: 50 })).rejects.toThrow('increase waitMs');
  await expect(twin.acquire('nested')).rejects.toThrow('it is held by "same"');
});

it('many waiters and observers put one listener on a shared signal, and all end with it', async () => {
  const client = clientOf();
  await client.acquire('shared', LONG);
  const stop = new AbortController();
  const { signal } = stop;
  const observers = Array.from({ length: 12 }, () => client.observe('nothing', { signal }));
  await Promise.all(observers.map((observer) => observer.next()));
  const waiters = Array.from({ length: 12 }, () => errorOf(client.acquire('shared', { waitMs: 60_000, signal })));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  stop.abort();
  expect(await Promise.all(waiters)).toMatchObject(Array(12).fill({ code: 'ABORTED' }));
  await Promise.all(observers.map((observer) => errorOf(observer.next())));
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
});

it('a renewal and a release overtake 1 000 acquires of their own client', async () => {
  const client = clientOf();
  const lease = await client.acquire('crowded', LONG);
  const stop = new AbortController();
  const options = { ...LONG, waitMs: 600_000, signal: stop.signal };
  const waiters = Array.from({ length: 1_000 }, () => errorOf(client.acquire('crowded', options)));
  await until('the first waiter', async () => (await client.get('crowded')).queueLength > 0);
  expect(await client.renew('crowded', lease.token)).toMatchObject({ current: true });
  await lease.release();
  // The node handles a domain's acquires one by one. Had these calls waited behind them, the queue would be full.
  expect((await client.get('crowded')).queueLength).toBeLessThan(900);
  stop.abort();
  await Promise.all(waiters);
});

it('an acquire does not overtake a release that was not awaited', async () => {
  const client = clientOf();
  let lease = await client.acquire('again', LONG);
  for (let round = 0; round < 20; round++) {
    // An acquire of another domain makes the client write the acquire stream first.
    const other = client.acquire(`again/${round}`, LONG);
    const released = lease.release();
    lease = await client.acquire('again', LONG);
    await Promise.all([other, released]);
  }
});

describe.each(['pipelined', 'unary'] as const)('a %s client with one address', (transport) => {
  it('replaces a connection that no longer responds', async () => {
    const [hung, healthy] = [await proxy(), await proxy()];
    let backend = hung;
    const balancer = await TcpProxy.start(() => ({ host: '127.0.0.1', port: backend.port }));
    onTestFinished(() => balancer.close());
    // The timeout is shorter than gRPC's keepalive, which would replace the connection too late.
    const client = clientOf({ endpoints: [balancer.address], transport, callTimeoutMs: 18_000 });
    const lease = await client.acquire(`balanced/${transport}`, LONG);
    hung.partition();
    backend = healthy;
    expect(await client.renew(lease.domain, lease.token)).toMatchObject({ current: true });
  });

  it('connects although each DNS lookup takes longer than a call waits for it', async () => {
    const lookup = vi.spyOn(dns.promises, 'lookup').mockImplementation((async () => {
      await sleep(1_500);
      return [{ address: '127.0.0.1', family: 4 }];
    }) as never);
    onTestFinished(() => {
      lookup.mockRestore();
    });
    const client = clientOf({ endpoints: [`slow.test:${port}`], transport });
    expect((await client.acquire(`slow/${transport}`, LONG)).isHeld()).toBe(true);
    expect(lookup).toHaveBeenCalled();
  });
});

it('waitMs covers a cluster that is not up yet', async () => {
  const door = await proxy();
  await door.refuse();
  const client = clientOf({ endpoints: [door.address], callTimeoutMs: 1_000 });
  const patient = errorOf(client.acquire('late', { ...LONG, waitMs: 60_000 }));
  for (let round = 0; round < 2; round++) {
    await expect(client.acquire('early')).rejects.toMatchObject({ code: 'UNREACHABLE' });
  }
  await door.listen();
  expect(await patient).toMatchObject({ domain: 'late', state: 'held' });
});
