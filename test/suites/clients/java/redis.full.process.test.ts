/** The parts of Java's Redis guard that depend on the driver: its replies, its reconnection and its redirections. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { RedisCluster } from '../../../support/third-party/redis-cluster.js';
import { REDIS, RedisServer } from '../../../support/third-party/redis.js';
import { Adapter, type Message } from '../conformance/adapter.js';
import { succeeded } from '../../../guard/fenced/scenarios.js';
import { headersOf } from '../../../guard/fenced/stage.js';
import { javaGuardAdapter, javaMissing } from './toolchain.js';

const INCREMENT = ['INCR', '{a}:n'];

/** These tests acquire no lease, so the client never uses its endpoint. */
async function start(library: string, port: number): Promise<Adapter> {
  const address = `127.0.0.1:${port}`;
  return Adapter.start(await javaGuardAdapter(), [address], {
    GUARD_LIBRARY: library,
    GUARD_URL: `redis://${address}`,
  });
}

const run = (adapter: Adapter, ...commands: string[][]): Promise<Message> =>
  adapter.send('redis', { lease: headersOf('a', 1), commands }).result();

describe.skipIf(javaMissing ?? REDIS.missing).each(['jedis', 'lettuce'])('%s', (library) => {
  it('returns nested replies, and never resends after a lost response', async () => {
    await using server = await RedisServer.start();
    let losses = 0;
    await using proxy = createServer((client) => {
      const upstream = connect(server.port, '127.0.0.1');
      client.pipe(upstream).on('data', (reply: Buffer) => {
        if (reply.includes('lose this') && losses++ === 0) client.destroy();
        else client.write(reply);
      });
      for (const socket of [client, upstream]) socket.on('error', () => client.destroy());
      client.on('close', () => upstream.destroy());
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    await using adapter = await start(library, (proxy.address() as AddressInfo).port);

    const replies = await run(adapter, ['SET', 'x', 'y'], ['HGETALL', 'none'], ['MGET', 'none', 'x'], INCREMENT);
    expect(succeeded(replies)).toEqual(['OK', [], [null, 'y'], 1]);
    expect(await run(adapter, INCREMENT, ['ECHO', 'lose this'])).toMatchObject({ error: 'failed' });
    expect(succeeded(await run(adapter, INCREMENT))).toEqual([3]);
  });

  it('runs nothing while its slot moves, and then follows it', async () => {
    await using cluster = await RedisCluster.start(REDIS);
    await using adapter = await start(`${library}-cluster`, (await cluster.ownerOf('a')).server.port);
    expect(succeeded(await run(adapter, INCREMENT))).toEqual([1]);
    const move = await cluster.beginMove('a');
    expect((await run(adapter, INCREMENT)).message).toMatch(/TRYAGAIN|ASK/);
    await move.finish();
    await cluster.untilSettled();
    expect(succeeded(await run(adapter, INCREMENT))).toEqual([2]);
  });
});
