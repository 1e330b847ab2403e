/** Runs the conformance kit on Redis and Valkey with every write synced: on one server, and on a resharding cluster. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DOMAIN, retryUntilSettled } from '../../../src/guard/conformance/check.js';
import type { GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import {
  type FencedLease,
  fencedScript,
  type RedisClient,
  type RedisFence,
  redisClusterFence,
  type RedisCommand,
  redisFence,
} from '../../../src/guard/redis/index.js';
import { RedisCluster } from '../../support/third-party/redis-cluster.js';
import {
  IOREDIS,
  IOVALKEY,
  NODE_REDIS,
  REDIS,
  type RedisConnection,
  type RedisDriver,
  type RedisKind,
  RedisServer,
  VALKEY,
} from '../../support/third-party/redis.js';
import { runOf } from '../../support/gate.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { OBSERVED, observed } from '../outcomes.js';
import { describeConformance } from '../suite.js';

const NO_WORK = 'an operation is one server-side script, so the kit cannot interrupt it';

const keyOf = (domain: string, item: string): string => `{${domain}}:${item}`;

function put(leases: readonly FencedLease[], item: string, value: string): readonly RedisCommand[] {
  return leases.map(({ domain }) => ['SET', keyOf(domain, item), value]);
}

/** Writes and then loops forever. */
const HANG = fencedScript("redis.call('SET', KEYS[1], ARGV[1]) while true do end");

const SETTINGS = ['--busy-reply-threshold', '50'];

/** One server or a cluster, as the kit's store uses it. */
interface Deployment extends AsyncDisposable {
  readonly servers: readonly RedisServer[];
  guard(client: RedisClient, options: typeof OBSERVED): RedisFence;
  /** Connects to the deployment. With `detour`, the client reaches that server through that proxy. */
  connect(detour?: { readonly server: RedisServer; readonly proxy: TcpProxy }): Promise<RedisConnection>;
  /** Runs `work` on the server that has the kit's main domain. No slot moves meanwhile. */
  withOwner<T>(work: (server: RedisServer) => Promise<T>): Promise<T>;
  /** Waits until the deployment serves again after a restart. */
  untilServing(): Promise<void>;
}

async function startServer(kind: RedisKind, driver: RedisDriver): Promise<Deployment> {
  const server = await RedisServer.start(SETTINGS, kind);
  return {
    servers: [server],
    guard: redisFence,
    connect: (detour) => driver.connect((detour?.proxy ?? server).port),
    withOwner: (work) => work(server),
    untilServing: () => Promise.resolve(),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

async function startCluster(kind: RedisKind, driver: RedisDriver): Promise<Deployment> {
  const cluster = await RedisCluster.start(kind, SETTINGS);
  cluster.keepResharding(DOMAIN);
  return {
    servers: cluster.nodes.map(({ server }) => server),
    guard: redisClusterFence,
    connect(detour) {
      if (detour === undefined) return driver.connectCluster(cluster.port);
      const { server, proxy } = detour;
      return driver.connectCluster(proxy.port, {
        [`127.0.0.1:${server.port}`]: { host: '127.0.0.1', port: proxy.port },
      });
    },
    withOwner: (work) => cluster.betweenMoves(async () => work((await cluster.ownerOf(DOMAIN)).server)),
    untilServing: () => cluster.untilSettled(),
    async [Symbol.asyncDispose]() {
      await cluster[Symbol.asyncDispose]();
      expect(cluster.moves).toBeGreaterThan(0);
    },
  };
}

async function create(deployment: Deployment, driver: RedisDriver): Promise<GuardedStore> {
  const guardOn = (client: RedisClient) => deployment.guard(client, OBSERVED);
  let connection = await deployment.withOwner(async () => {
    for (const { port } of deployment.servers) {
      await using direct = await driver.connect(port);
      await direct.send('FLUSHALL');
    }
    return deployment.connect();
  });
  let fence = guardOn(connection.client);

  const read = async (domain: string, item: string): Promise<string | undefined> =>
    ((await connection.send('GET', keyOf(domain, item))) ?? undefined) as string | undefined;
  const startAgain = async (server: RedisServer): Promise<void> => {
    await connection[Symbol.asyncDispose]();
    await server.run();
    await deployment.untilServing();
    connection = await deployment.connect();
    fence = guardOn(connection.client);
  };
  return {
    open: (lease) => observed(() => fence.fenced(lease, [])),
    async write(lease, item, value, between) {
      await between();
      return observed(() => fence.fenced(lease, put([lease], item, value)));
    },
    read,
    async close() {
      await connection[Symbol.asyncDispose]();
    },
    remove: (lease, item) =>
      retryUntilSettled(() => observed(() => fence.fenced(lease, [['DEL', keyOf(lease.domain, item)]]))),
    writeAll: (leases, item, value) => observed(() => fence.fenced(leases, put(leases, item, value))),
    writeAndCrash: (lease, item, value) =>
      deployment.withOwner(async (server) => {
        // This connection is opened first, because a busy server accepts no new ones.
        await using other = await driver.connect(server.port);
        const hanging = observed(() => fence.fenced(lease, HANG([keyOf(lease.domain, item)], [value]))).then(
          () => 'came through',
          () => 'failed',
        );
        await untilBusy(other);
        await server.kill();
        if ((await hanging) !== 'failed') throw new Error('the operation came through without its server');
        await startAgain(server);
      }),
    writeLosingResponse: (lease, item, value) =>
      deployment.withOwner(async (server) => {
        const proxy = await TcpProxy.start(server.port);
        const lossy = await deployment.connect({ server, proxy });
        try {
          const losing = guardOn(lossy.client);
          // This run loads the script into the server.
          await losing.fenced(lease, []);
          proxy.block('toClient');
          const writing = observed(() => losing.fenced(lease, put([lease], item, value)));
          writing.catch(() => undefined);
          await until('the write to be carried out', async () => (await read(lease.domain, item)) === value);
          proxy.reset();
          proxy.heal();
          return await writing;
        } finally {
          await lossy[Symbol.asyncDispose]();
          await proxy.close();
        }
      }),
    restart: () =>
      deployment.withOwner(async (server) => {
        await server.kill();
        await startAgain(server);
      }),
    age: () =>
      deployment.withOwner(async (server) => {
        await using direct = await driver.connect(server.port);
        await evictWhatMayGo(direct);
      }),
    maxJump: 631_152_000_000_000n,
    // A reset throws if its slot moves for too long.
    reset: (lease) => deployment.withOwner(() => fence.reset(lease)),
    async allowIssuer(domain, cluster) {
      await fence.allowIssuer(domain, cluster);
    },
  };
}

/** Waits until a script blocks the server, which responds with BUSY after `busy-reply-threshold`. */
async function untilBusy(other: RedisConnection): Promise<void> {
  await until('the script to run', () =>
    other.send('PING').then(
      () => false,
      (error: unknown) => String(error).includes('BUSY'),
    ),
  );
}

/** Fills the memory until the server evicts a key. The policy evicts only keys that have a TTL. */
async function evictWhatMayGo(connection: RedisConnection): Promise<void> {
  await connection.send('CONFIG', 'SET', 'maxmemory-policy', 'volatile-random');
  await connection.send('CONFIG', 'SET', 'maxmemory', '4mb');
  for (let at = 0; !/evicted_keys:[1-9]/.test(String(await connection.send('INFO', 'stats'))); at++) {
    await connection.send('SET', keyOf(DOMAIN, `filler:${at}`), 'x'.repeat(200_000), 'EX', '1000000');
  }
  await connection.send('CONFIG', 'SET', 'maxmemory', '0');
}

const SKIPS: GuardSubject['skips'] = {
  'stale behind a raise': NO_WORK,
  'raise during a stale write': NO_WORK,
  'raise during the first write': NO_WORK,
  'failed work': NO_WORK,
  'write without a lease': 'the guard cannot see writes that bypass it',
};
const ONE_SERVER = { name: 'Redis', skips: SKIPS, start: startServer };
const CLUSTER = {
  name: 'Redis Cluster',
  skips: { ...SKIPS, 'several domains in one mutation': 'the keys of one script must share a hash slot' },
  start: startCluster,
};

for (const [kind, driver, { name, skips, start }, rounds] of [
  [REDIS, IOREDIS, ONE_SERVER, 1_000],
  [REDIS, NODE_REDIS, ONE_SERVER, 1_000],
  [VALKEY, IOVALKEY, ONE_SERVER, 100],
  [REDIS, IOREDIS, CLUSTER, 100],
] as const) {
  const title = `${kind.name} through ${driver.name}`;
  const run = runOf({ full: driver !== IOREDIS });
  if (kind.missing !== undefined) it.skip(`${title} (${kind.missing})`, run);
  else
    describe(title, run, () => {
      let deployment: Deployment;
      beforeAll(async () => {
        deployment = await start(kind, driver);
      });
      afterAll(() => deployment[Symbol.asyncDispose]());
      describeConformance({ name, skips, create: () => create(deployment, driver) }, { rounds });
    });
}
