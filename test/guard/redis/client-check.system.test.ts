/** Tests which clients the guard rejects when it is created. */
import { describe, expect, it } from 'vitest';
import { type RedisClient, redisClusterFence, redisFence } from '../../../src/guard/redis/index.js';
import { loadNodeRedis, newIoredis, REDIS_MISSING, RedisServer } from '../../support/third-party/redis.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';

function expectRejected(client: unknown, message: RegExp): void {
  for (const create of [redisFence, redisClusterFence]) {
    expect(() => create(client as RedisClient)).toThrow(TypeError);
    expect(() => create(client as RedisClient)).toThrow(message);
  }
}

describe('the client check of the Redis guard', () => {
  it.each([
    [undefined, 'it is undefined'],
    [null, 'it is null'],
    ['redis://user:secret@127.0.0.1', 'it is string'],
    [{}, 'it has neither evalsha .* nor evalSha .*'],
    [Promise.resolve(), 'it is a promise, so await it first'],
    [{ evalsha: () => undefined }, 'it has evalsha, but not the options of ioredis'],
  ])('rejects %o and says what to pass', (client, problem) => {
    expectRejected(client, new RegExp(`^not a Redis client: ${problem}\\. Pass a Redis or Cluster of ioredis`));
  });

  it('rejects an ioredis cluster client that would resend an operation', () => {
    const client = { isCluster: true, evalsha: () => Promise.resolve(), eval: () => Promise.resolve() };
    expectRejected(
      { ...client, options: { retryDelayOnFailover: 100 } },
      /retryDelayOnFailover of this client is 100: .*new Cluster\(nodes, \{ retry/,
    );
    expect(() => redisFence({ ...client, options: { retryDelayOnFailover: 0 } })).not.toThrow();
  });

  it.skipIf(REDIS_MISSING !== undefined)('rejects pipelines, transactions and legacy clients', () => {
    const client = loadNodeRedis().createClient();
    for (const batch of [newIoredis(1).pipeline(), newIoredis(1).multi(), client.multi()])
      expectRejected(batch, /it is a pipeline or a transaction/);
    // In node-redis 4, the legacy mode is an option of the ordinary client.
    const ofVersion4 = { evalSha: () => undefined, options: { legacyMode: true } };
    for (const legacy of [client.legacy(), ofVersion4])
      expectRejected(legacy, /it is in the legacy mode of node-redis/);
  });

  it.skipIf(REDIS_MISSING !== undefined)("accepts node-redis's pool, but not its Sentinel client", () => {
    const { createClientPool, createSentinel } = loadNodeRedis();
    expect(() => redisFence(createClientPool())).not.toThrow();
    const sentinel = createSentinel({ name: 'main', sentinelRootNodes: [{ host: '127.0.0.1', port: 1 }] });
    expectRejected(sentinel, /Sentinel client of node-redis: the client would resend .* Use ioredis/);
  });

  it.skipIf(REDIS_MISSING !== undefined)('rejects an ioredis client that would resend an operation', () => {
    expect(() => redisFence(newIoredis(1, { maxRetriesPerRequest: 20 }))).toThrow(
      'maxRetriesPerRequest of this client is 20: the client would resend an operation whose response was lost, ' +
        'which may apply it twice. Set it to 0: client.duplicate({ maxRetriesPerRequest: 0 })',
    );
  });

  it.skipIf(REDIS_MISSING !== undefined)(
    'is needed, because such a client applies an increment twice if the response is lost',
    async () => {
      await using server = await RedisServer.start();
      const proxy = await TcpProxy.start(server.port);
      const client = newIoredis(proxy.port, { maxRetriesPerRequest: 20 });
      const other = newIoredis(server.port);
      try {
        await client.connect();
        proxy.block('toClient');
        const counted = client.incr('n');
        await until('the increment', async () => (await other.get('n')) === '1');
        proxy.reset();
        proxy.heal();
        expect(await counted).toBe(2);
      } finally {
        client.disconnect();
        other.disconnect();
        await proxy.close();
      }
    },
  );
});
