/** Tests how unsafe server settings lose fences, and that `fenceFaults` reports those settings. */
import { describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { fenceFaults, redisFence, type RedisServer as Asked } from '../../../src/guard/redis/index.js';
import { REDIS_DRIVERS, REDIS_MISSING, type RedisConnection, RedisServer } from '../../support/third-party/redis.js';
import { until } from '../../support/until.js';
import { lease } from '../lease.js';

const CACHE = { cache: true };
const KEY = '{orders/eu}:stock';

if (REDIS_MISSING !== undefined) it.skip(`fenceFaults (${REDIS_MISSING})`);
else
  describe.each(REDIS_DRIVERS)('fenceFaults over $name', (driver) => {
    const asked = (redis: RedisConnection) => fenceFaults(redis.client as unknown as Asked);

    it('finds no problem on a server that never loses a fence', async () => {
      await using server = await RedisServer.start();
      await using redis = await driver.connect(server.port);
      expect(await asked(redis)).toEqual([]);
      await redis.send('CONFIG', 'SET', 'maxmemory-policy', 'volatile-lru');
      expect(await asked(redis)).toEqual([]);
    });

    it('names each unsafe setting, its risk and the value to set', async () => {
      const settings = ['--appendfsync', 'everysec', '--maxmemory-policy', 'allkeys-lru'];
      await using server = await RedisServer.start([...settings, '--no-appendfsync-on-rewrite', 'yes']);
      await using redis = await driver.connect(server.port);
      expect(await asked(redis)).toEqual([
        'maxmemory-policy is allkeys-lru: fences are evicted when memory runs out. Set it to noeviction',
        'appendfsync is everysec: a power failure can roll back recently raised fences. Set it to always',
        'no-appendfsync-on-rewrite is yes: there is no fsync while the append-only file is rewritten. Set it to no',
      ]);
    });

    it('throws the error of a server that hides its settings', async () => {
      await using server = await RedisServer.start(['--rename-command', 'CONFIG', '']);
      await using redis = await driver.connect(server.port);
      await expect(asked(redis)).rejects.toThrow(/unknown command 'CONFIG'/i);
      await expect(redisFence(redis.client).fenced(lease(5), [])).rejects.toMatchObject({ code: 'UNSAFE_SETUP' });
    });

    it('reports a missing append-only file, without which a restart lets a stale write pass', async () => {
      await using server = await RedisServer.start(['--appendonly', 'no']);
      {
        await using redis = await driver.connect(server.port);
        expect(await asked(redis)).toEqual([
          'appendonly is no: a restart rolls fences back to the last snapshot. Set it to yes',
        ]);
        expect((await outcomeOf(redisFence(redis.client, CACHE).fenced(lease(6), []))).status).toBe('applied');
      }
      await server.kill();
      await server.run();
      await using redis = await driver.connect(server.port);
      expect((await outcomeOf(redisFence(redis.client, CACHE).fenced(lease(5), [['SET', KEY, 'late']]))).status).toBe(
        'applied',
      );
    });

    it('with allkeys-random, the fence is evicted and a stale write passes', async () => {
      await using server = await RedisServer.start(['--maxmemory', '4mb', '--maxmemory-policy', 'allkeys-random']);
      await using redis = await driver.connect(server.port);
      const fence = redisFence(redis.client, CACHE);
      await fence.fenced(lease(6), []);
      for (let at = 0; (await fence.fence('orders/eu')) !== undefined; at++) {
        await redis.send('SET', `filler:${at}`, 'x'.repeat(200_000));
      }
      // Only the guard that has raised the fence can notice its loss.
      expect(await redisFence(redis.client, CACHE).fenced(lease(5), [['SET', KEY, 'late']])).toEqual(['OK']);
    });

    it.each(['noeviction', 'volatile-lru'])(
      'with %s, a full server rejects the whole operation and keeps the fence',
      async (policy) => {
        await using server = await RedisServer.start(['--maxmemory-policy', policy]);
        await using redis = await driver.connect(server.port);
        const fence = redisFence(redis.client);
        await fence.fenced(lease(6), [['SET', KEY, 'mine']]);
        await redis.send('CONFIG', 'SET', 'maxmemory', '1');
        const commands = [
          ['DEL', KEY],
          ['SET', 'other', 'x'],
        ] as const;
        for (const token of [6, 7]) await expect(fence.fenced(lease(token), commands)).rejects.toThrow(/OOM/);
        expect([await redis.send('GET', KEY), (await fence.fence('orders/eu'))?.token]).toEqual(['mine', 6n]);
      },
    );

    it('reports replication on both servers, and the replica rejects operations', async () => {
      await using primary = await RedisServer.start();
      await using replica = await RedisServer.start(['--replicaof', `127.0.0.1 ${primary.port}`]);
      await using upper = await driver.connect(primary.port);
      await using lower = await driver.connect(replica.port);
      await until('the replica to be up to date', async () =>
        String(await lower.send('INFO', 'replication')).includes('master_link_status:up'),
      );
      await until('the primary to know it', async () =>
        String(await upper.send('INFO', 'replication')).includes('state=online'),
      );
      expect(await asked(upper)).toEqual([
        'this server has replicas: a promoted replica may have older fences. After a failover, each holder must ' +
          'acquire a new lease before it writes again; min-replicas-to-write only makes a loss less likely',
      ]);
      expect(await asked(lower)).toEqual([
        'this server is a replica: it may lag and rejects writes. Connect the guard to the primary',
      ]);
      // Even a read-only operation is rejected, because the replica may lag.
      const fence = redisFence(lower.client);
      await expect(fence.fenced(lease(5), [['GET', KEY]])).rejects.toThrow(/read.?only|read-?only replica|READONLY/i);
    });
  });
