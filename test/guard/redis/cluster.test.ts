/** Tests a Redis Cluster of one server with all slots. It rejects cross-slot keys just as a larger cluster does. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  type FencedLease,
  fencedScript,
  RedisCommandError,
  redisFence,
  type RedisFence,
} from '../../../src/guard/redis/index.js';
import { until } from '../../process/cluster.js';
import { newIoredis, REDIS_DRIVERS, REDIS_MISSING, type RedisConnection, RedisServer } from '../../servers/redis.js';
import { freePort } from '../../support/ports.js';

const lease = (token: number, domain = 'orders/eu'): FencedLease => ({
  domain,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a'.repeat(32),
});
const SET = fencedScript("return redis.call('SET', KEYS[1], ARGV[1])");

if (REDIS_MISSING !== undefined) it.skip(`redisFence over Redis Cluster (${REDIS_MISSING})`);
else
  describe.each(REDIS_DRIVERS)('redisFence over Redis Cluster through $name', (driver) => {
    let server: RedisServer;
    let redis: RedisConnection;
    let fence: RedisFence;
    beforeAll(async () => {
      // The default bus port, 10 000 above the client port, may be in use.
      const bus = ['--cluster-port', String(await freePort())];
      server = await RedisServer.start([...bus, '--cluster-enabled', 'yes', '--cluster-announce-ip', '127.0.0.1']);
      const admin = newIoredis(server.port, { enableReadyCheck: false });
      await admin.call('CLUSTER', ['ADDSLOTSRANGE', '0', '16383']);
      await until('the cluster to serve', async () =>
        String(await admin.call('CLUSTER', ['INFO'])).includes('cluster_state:ok'),
      );
      admin.disconnect();
      redis = await driver.connectCluster(server.port);
      fence = redisFence(redis.client);
    });
    afterAll(async () => {
      await redis[Symbol.asyncDispose]();
      await server[Symbol.asyncDispose]();
    });

    it('keeps the fence in the slot of keys that have the domain as their hash tag', async () => {
      const opened = await fence.open(lease(6));
      if (opened.status !== 'applied') throw new Error(opened.status);
      const commands = [
        ['SET', '{orders/eu}:a', 'x'],
        ['RENAME', '{orders/eu}:a', '{orders/eu}:b'],
      ] as const;
      expect(await opened.value.run(commands)).toMatchObject({ value: ['OK', 'OK'] });
      expect(await opened.value.run(SET(['{orders/eu}:c'], ['y']))).toMatchObject({ value: 'OK' });
      expect(await fence.run(lease(5), commands)).toEqual({ status: 'stale', fence: 6n });
      expect((await fence.fence('orders/eu'))?.token).toBe(6n);
      expect((await fence.open(lease(3, 'gpu#0'))).status).toBe('applied');
    });

    it('throws for a key in another slot: up front if it is declared, otherwise at its command', async () => {
      await expect(fence.run(lease(7), SET(['elsewhere'], ['x']))).rejects.toThrow(/CROSSSLOT|same slot/i);
      await expect(fence.run([lease(7), lease(7, 'parts')], [])).rejects.toThrow(/CROSSSLOT|same slot/i);
      expect((await fence.fence('orders/eu'))?.token).toBe(6n);
      const error: unknown = await fence.run(lease(7), [['SET', 'elsewhere', 'x']]).catch((cause: unknown) => cause);
      expect(error).toBeInstanceOf(RedisCommandError);
      expect(String(error)).toMatch(/slot/i);
    });
  });

describe('redisFence with a cluster client', () => {
  it('rejects an ioredis client that would resend an operation', () => {
    const client = {
      isCluster: true,
      options: { retryDelayOnFailover: 100 },
      evalsha: () => Promise.resolve(),
      eval: () => Promise.resolve(),
    };
    expect(() => redisFence(client)).toThrow(
      /retryDelayOnFailover of this client is 100: .*new Cluster\(nodes, \{ retry/,
    );
    expect(() => redisFence({ ...client, options: { retryDelayOnFailover: 0 } })).not.toThrow();
  });
});
