/** Runs the stale-holder scenario on Redis. Each worker has its own connection, and the server compares the tokens. */
import { describe, expect, it } from 'vitest';
import { RedisCluster } from '../../support/third-party/redis-cluster.js';
import {
  IOREDIS,
  IOVALKEY,
  NODE_REDIS,
  REDIS,
  type RedisDriver,
  type RedisKind,
  RedisServer,
  VALKEY,
} from '../../support/third-party/redis.js';
import { describeStaleHolder } from './frame.js';
import type { RunningResource } from './resource.js';

const KEY = '{guarded}:text';

async function startServer(kind: RedisKind, driver: RedisDriver): Promise<RunningResource> {
  const server = await RedisServer.start([], kind);
  return {
    where: { kind: 'redis', driver: driver.name, port: server.port, cluster: false },
    async read() {
      await using connection = await driver.connect(server.port);
      return String(await connection.send('GET', KEY));
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

/** Starts a cluster in which the slot of the fence and the data keeps moving. */
async function startCluster(kind: RedisKind, driver: RedisDriver): Promise<RunningResource> {
  const cluster = await RedisCluster.start(kind);
  cluster.keepResharding('guarded');
  return {
    where: { kind: 'redis', driver: driver.name, port: cluster.port, cluster: true },
    async read() {
      expect(cluster.moves).toBeGreaterThan(0);
      return cluster.betweenMoves(async () => String(await (await cluster.ownerOf(KEY)).admin.get(KEY)));
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

for (const [what, kind, driver, start] of [
  ['Redis', REDIS, NODE_REDIS, startServer],
  ['Valkey', VALKEY, IOVALKEY, startServer],
  ['Redis Cluster during resharding', REDIS, IOREDIS, startCluster],
] as const) {
  const name = `${what} through ${driver.name}`;
  if (kind.missing === undefined) describeStaleHolder(name, () => start(kind, driver));
  else
    describe(name, () => {
      it.skip(`a worker that was paused past its TTL (${kind.missing})`);
    });
}
