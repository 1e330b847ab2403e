import { expect, it } from 'vitest';
import { RedisCluster } from '../../support/third-party/redis-cluster.js';
import { IOREDIS, REDIS } from '../../support/third-party/redis.js';
import { FULL_TAG } from '../../support/gate.js';
import { Adapter } from '../../suites/clients/conformance/adapter.js';
import { buildGuardAdapter, goMissing } from '../../suites/clients/go/toolchain.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import * as features from './features.js';
import { PROGRAMS } from './programs.js';
import { succeeded } from './scenarios.js';
import { headersOf } from './stage.js';
import { guardSuite } from './suite.js';

guardSuite({
  ...PROGRAMS.go,
  libraries: {
    postgres: ['pgx', 'gorm', 'lib/pq', 'pgx/stdlib', 'pgx/simple'],
    mysql: ['go-sql-driver', 'gorm'],
    redis: ['go-redis'],
  },
  roundTrips: {
    pgx: { fenced: 5, write: 1, raisesEarly: true },
    'pgx/simple': { fenced: 5, write: 1, raisesEarly: true },
    'pgx/stdlib': { fenced: 5, write: 5, raisesEarly: true },
    gorm: { fenced: 5, write: 5, raisesEarly: true },
    'lib/pq': { fenced: 5, write: 6, raisesEarly: true },
  },
  outboxErrors: true,
  mysqlWriter: 'go-sql-driver',
});

it.skipIf(goMissing ?? REDIS.missing)('guards a Redis Cluster while a slot moves', { tags: [FULL_TAG] }, async () => {
  await using program = await buildGuardAdapter();
  await using nodes = await ProcessCluster.started({ nodes: 1 });
  await using cluster = await RedisCluster.start(REDIS);
  const { port } = (await cluster.ownerOf('stock')).server;
  const variables = { GUARD_LIBRARY: 'go-redis cluster', GUARD_URL: `redis://127.0.0.1:${port}` };
  await using adapter = await Adapter.start([program.path], [nodes.node().clientAddress], variables);
  await using connection = await IOREDIS.connect(port);
  await features.redis(adapter, connection, 'stock');

  const increment = () =>
    adapter.send('redis', { lease: headersOf('stock', 9), commands: [['INCR', '{stock}:a']] }).result();
  expect(succeeded(await increment())).toEqual([1]);
  const move = await cluster.beginMove('stock');
  expect((await increment()).message).toMatch(/slot was moving/);
  await move.finish();
  await cluster.untilSettled();
  expect(succeeded(await increment())).toEqual([2]);
});
