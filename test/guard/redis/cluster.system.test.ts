/** Tests the guard on clusters of three masters, also while a hash slot moves between them. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedLease,
  fencedScript,
  type GuardEvent,
  type RedisFence,
  redisClusterFence,
  type RedisCommand,
  RedisCommandError,
  redisFence,
} from '../../../src/guard/redis/index.js';
import { fenceKey } from '../../../src/guard/redis/script.js';
import { fence as fenceCommand } from '../../cli/fence/support.js';
import { RedisCluster, type SlotMove } from '../../support/third-party/redis-cluster.js';
import {
  IOREDIS,
  IOVALKEY,
  NODE_REDIS,
  REDIS,
  type RedisConnection,
  type RedisDriver,
  VALKEY,
} from '../../support/third-party/redis.js';
import { runOf } from '../../support/gate.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';

/** This name hashes to slot 0. `--cluster reshard` moves a node's lowest slot first. */
const D = '06S';
const FENCE = fenceKey(D);
const STOCK = `{${D}}:stock`;
const LOG = `{${D}}:log`;

const lease = (token: number, domain = D): FencedLease => ({
  domain,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a'.repeat(32),
});
const SET = fencedScript("return {redis.call('SET', KEYS[1], ARGV[1]), #KEYS}");
const TAKE: readonly RedisCommand[] = [
  ['RPUSH', LOG, 'took one'],
  ['DECRBY', STOCK, 1],
];
/** The keys that have already moved, in each state of a move. */
const STATES = [
  ['no key has', []],
  ['only the fence has', [FENCE]],
  ['only part of the data has', [STOCK]],
  ['only the data has', [STOCK, LOG]],
  ['all keys have', [FENCE, STOCK, LOG]],
] as const;

for (const [kind, drivers] of [
  [REDIS, [IOREDIS]],
  [VALKEY, [NODE_REDIS, IOVALKEY]],
] as const) {
  const run = runOf({ full: kind === VALKEY });
  if (kind.missing !== undefined) {
    it.skip(`a ${kind.name} cluster (${kind.missing})`, run);
    continue;
  }
  describe(`a ${kind.name} cluster`, run, () => {
    let cluster: RedisCluster;
    let move: SlotMove | undefined;
    beforeAll(async () => {
      cluster = await RedisCluster.start(kind);
    });
    afterAll(() => cluster[Symbol.asyncDispose]());
    beforeEach(async () => {
      for (const { admin } of cluster.nodes) await admin.flushall();
      const { admin } = await cluster.ownerOf(D);
      await admin.set(STOCK, 100);
      await admin.rpush(LOG, 'filled');
      await redisFence(admin).fenced(lease(6), []);
    });
    const beginMove = async (...moved: readonly string[]): Promise<SlotMove> => {
      move = await cluster.beginMove(D);
      if (moved.length > 0) await move.migrate(...moved);
      return move;
    };
    const finishMove = async (): Promise<void> => {
      const unfinished = move;
      move = undefined;
      await unfinished?.finish();
    };
    afterEach(finishMove);
    /** The number of requests that the nodes have rejected with this error code. */
    const errorCount = async (code: string): Promise<number> => {
      const stats = await Promise.all(cluster.nodes.map(({ admin }) => admin.info('errorstats')));
      return stats.reduce((sum, text) => sum + Number(new RegExp(`${code}:count=(\\d+)`).exec(text)?.[1] ?? 0), 0);
    };

    describe.each(drivers)('through $name', (driver) => {
      let redis: RedisConnection;
      let fence: RedisFence;
      beforeAll(async () => {
        redis = await driver.connectCluster(cluster.port);
      });
      beforeEach(() => {
        fence = redisClusterFence(redis.client);
      });
      afterAll(() => redis[Symbol.asyncDispose]());
      const data = async () => [await redis.send('GET', STOCK), await redis.send('LLEN', LOG)];

      it('keeps the fence in the slot of keys that have the domain as their hash tag', async () => {
        expect(await fence.fenced(lease(7), [['RENAME', STOCK, `{${D}}:b`]])).toEqual(['OK']);
        expect(await fence.fenced(lease(7), SET([`{${D}}:c`], ['y']))).toEqual(['OK', 1]);
        expect(await outcomeOf(fence.fenced(lease(6), TAKE))).toEqual({ status: 'stale', fence: 7n });
        expect((await fence.fence(D))?.token).toBe(7n);
        expect((await outcomeOf(fence.fenced(lease(3, 'gpu#0'), [['SET', '{gpu#0}:job', 1]]))).status).toBe('applied');
      });

      it('sends a script straight to the node that has its fence', async () => {
        // The first run lets the driver learn of earlier moves.
        await fence.fenced(lease(6), TAKE);
        const before = await errorCount('MOVED');
        for (let runs = 0; runs < 10; runs++) await fence.fenced(lease(6), TAKE);
        expect(await errorCount('MOVED')).toBe(before);
      });

      it('throws for a key in another slot: up front if it is declared, otherwise at its command', async () => {
        await expect(fence.fenced(lease(7), SET(['elsewhere'], ['x']))).rejects.toThrow(/CROSSSLOT|same slot/i);
        await expect(fence.fenced([lease(7), lease(7, 'parts')], [])).rejects.toThrow(/CROSSSLOT|same slot/i);
        expect((await fence.fence(D))?.token).toBe(6n);
        await expect(fence.fenced(lease(7), [['SET', 'elsewhere', 'x']])).rejects.toThrow(RedisCommandError);
      });

      it.each(STATES)('runs no command while %s moved, and all of them after the move', async (_, moved) => {
        await beginMove(...moved);
        expect(await outcomeOf(fence.fenced(lease(7), TAKE))).toMatchObject({ status: 'retry', attempts: 5 });
        expect([await data(), (await fence.fence(D))?.token]).toEqual([['100', 1], 6n]);
        // A successor can still lock its predecessor out.
        expect((await outcomeOf(fence.fenced(lease(8), []))).status).toBe('applied');
        await finishMove();
        expect(await outcomeOf(fence.fenced(lease(7), TAKE))).toEqual({ status: 'stale', fence: 8n });
        expect(await outcomeOf(fence.fenced(lease(8), TAKE))).toMatchObject({ status: 'applied', value: [2, 99] });
      });

      it('makes redisFence throw in place of retry', async () => {
        await beginMove(FENCE);
        await expect(redisFence(redis.client).fenced(lease(6), TAKE)).rejects.toThrow(/TRYAGAIN|redirections/);
        expect(await data()).toEqual(['100', 1]);
      });

      it('does not start a script or a reset that would delete a key and write it again', async () => {
        const replace = fencedScript("redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], 5)");
        const { source } = await beginMove();
        expect((await outcomeOf(fence.fenced(lease(6), replace([STOCK])))).status).toBe('retry');
        await source.admin.expire(FENCE, 1_000);
        await expect(fence.reset(lease(7))).rejects.toThrow(/TRYAGAIN|redirections/);
        expect([await data(), await redis.send('HGET', FENCE, 'token')]).toEqual([['100', 1], '6']);
      });

      it('returns retry when the driver reaches its limit of redirections, and tells the observer once', async () => {
        const limits = { maxRedirections: 0, maxCommandRedirections: 0 };
        await using limited = await driver.connectCluster(cluster.port, {}, limits);
        const events: GuardEvent[] = [];
        const observed = redisClusterFence(limited.client, { observer: (event) => events.push(event) });
        await beginMove(FENCE);
        expect((await outcomeOf(observed.fenced(lease(7), []))).status).toBe('retry');
        expect(events).toMatchObject([{ leases: [lease(7)], outcome: { status: 'retry', attempts: 5 } }]);
        expect((await fence.fence(D))?.token).toBe(6n);
      });

      it('throws for a lost response, even if the driver reports it as too many redirections', async () => {
        await expectOneIncrement(driver, { maxRedirections: 0 });
      });
    });

    /** Loses the response to a guarded increment, and checks that the run throws and is applied once. */
    async function expectOneIncrement(driver: RedisDriver, options: object): Promise<void> {
      const { admin, server } = await cluster.ownerOf(D);
      const proxy = await TcpProxy.start(server.port);
      onTestFinished(() => proxy.close());
      const addresses = { [`127.0.0.1:${server.port}`]: { host: '127.0.0.1', port: proxy.port } };
      await using lossy = await driver.connectCluster(proxy.port, addresses, options);
      const fence = redisClusterFence(lossy.client);
      await fence.fenced(lease(6), []);
      proxy.block('toClient');
      const lost = expect(fence.fenced(lease(6), [['INCR', STOCK]])).rejects.toThrow(/retries|closed|reset/i);
      await until('the increment', async () => (await admin.get(STOCK)) === '101');
      proxy.reset();
      proxy.heal();
      await lost;
      // Any command that the driver resends arrives before this one. A redirection also proves a connection.
      await until('a new connection', () =>
        lossy.send('GET', STOCK).then(Boolean, (error: unknown) => String(error).includes('MOVED')),
      );
      expect(await admin.get(STOCK)).toBe('101');
    }

    it.each([IOREDIS])('$name may reconnect to a node only if it does not resend', async (driver) => {
      const reconnects = { clusterNodeRetryStrategy: () => 1 };
      await using resending = await driver.connectCluster(cluster.port, {}, reconnects);
      expect(() => redisFence(resending.client)).toThrow(
        /^redisOptions.maxRetriesPerRequest of this client is undefined: .* or remove clusterNodeRetryStrategy$/,
      );
      const options = { ...reconnects, redisOptions: { maxRetriesPerRequest: 0 } };
      await expectOneIncrement(driver, options);
    });

    it('does not repeat a script that returns a TRYAGAIN error of its own', async () => {
      await using redis = await NODE_REDIS.connectCluster(cluster.port);
      const busy = fencedScript("redis.call('INCR', KEYS[1]) return redis.error_reply('TRYAGAIN later')");
      await expect(redisClusterFence(redis.client).fenced(lease(6), busy([STOCK]))).rejects.toThrow('TRYAGAIN later');
      expect(await redis.send('GET', STOCK)).toBe('101');
    });

    it('is safe through a connection to one node, which throws when it is redirected', async () => {
      const { source, target } = await beginMove(STOCK);
      expect((await outcomeOf(redisClusterFence(source.admin).fenced(lease(6), TAKE))).status).toBe('retry');
      await expect(redisClusterFence(target.admin).fenced(lease(6), TAKE)).rejects.toThrow(/^MOVED/);
      await redisFence(source.admin).reset(lease(7));
      expect([await source.admin.llen(LOG), await source.admin.hget(FENCE, 'token')]).toEqual([1, '7']);
    });

    it('makes `fence reset` say that the slot is moving', async () => {
      const { source } = await beginMove();
      const { code, err } = await fenceCommand(`reset ${D} 5 --note x --at redis://127.0.0.1:${source.server.port}`);
      expect(code).toBe(3);
      expect(err).toContain("resharding is moving the fence's hash slot");
      expect(await source.admin.hget(FENCE, 'token')).toBe('6');
    });

    it('stores exactly the applied increments of a writer during `--cluster reshard`', async () => {
      expect(await cluster.slotOf(D)).toBe(0);
      const counters = Array.from({ length: 200 }, (_, at) => `{${D}}:counter:${at}`);
      await (await cluster.ownerOf(D)).admin.mset(counters.flatMap((key) => [key, 0]));
      await using redis = await drivers[0].connectCluster(cluster.port);
      const fence = redisClusterFence(redis.client);
      const increments = counters.map((key): RedisCommand => ['INCR', key]);
      let applied = 0;
      const write = async (): Promise<void> => {
        const outcome = await outcomeOf(fence.fenced(lease(6), increments));
        if (outcome.status === 'retry') return;
        applied++;
        expect(outcome).toMatchObject({ status: 'applied', value: counters.map(() => applied) });
      };

      const before = await errorCount('TRYAGAIN');
      // The test proves nothing unless a write has met a move.
      for (let moves = 0; moves < 2 || (await errorCount('TRYAGAIN')) === before; moves++) {
        const resharding = { ended: false };
        const reshard = cluster.reshardWithCli(await cluster.ownerOf(D)).finally(() => (resharding.ended = true));
        const writer = async (): Promise<void> => {
          while (!resharding.ended) await write();
          await write();
        };
        await Promise.all([reshard, writer()]);
      }
      expect(applied).toBeGreaterThan(0);
      expect(await redis.send('MGET', ...counters)).toEqual(counters.map(() => String(applied)));
    });
  });
}
