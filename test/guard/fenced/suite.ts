/** Runs the libraries of one language through the suite. `test/guard/fenced/README.md` specifies the adapter. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { IOREDIS, REDIS, RedisServer } from '../../support/third-party/redis.js';
import { EXTENDED_TAG, FULL_TAG, type Row, runOf } from '../../support/gate.js';
import { Adapter } from '../../suites/clients/conformance/adapter.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { type Database, type Dialect, SERVERS } from './database.js';
import * as features from './features.js';
import { LOSS_SCENARIOS } from './lost-lease.js';
import { enqueues, explainsMissingOutbox } from './outbox-scenarios.js';
import { POSTGRES_SCENARIOS } from './postgres-scenarios.js';
import type { Program } from './programs.js';
import { countRoundTrips, raisesWithoutRoundTrip, type RoundTrips } from './round-trips.js';
import { CALLER_SCENARIOS, pausedHolder, SCENARIOS } from './scenarios.js';
import { Stage } from './stage.js';
import { hasReachablePool, leavesReadOnlyServer } from './switchover.js';
import { BATCH_SCENARIOS, commitsStatements, WRITE_SCENARIOS } from './write-scenarios.js';
import { describeEach } from '../../support/matrix.js';

type Server = (typeof SERVERS)[number];

/** With empty caches, a build first downloads and compiles its libraries. */
const BUILD_LIMIT_MS = 900_000;

export interface Language extends Program {
  /** The values of `GUARD_LIBRARY`. The gate has only the first library of a database, which also runs the migration. */
  readonly libraries: Readonly<Record<Dialect | 'redis', readonly string[]>>;
  /** The round trips of each library on PostgreSQL. */
  readonly roundTrips: Readonly<Record<string, RoundTrips>>;
  /** The library whose `write` is tested on MySQL and MariaDB. */
  readonly mysqlWriter?: string;
  /** Whether to test the errors of `enqueue` on MySQL and on an older schema. TypeScript needs no new function. */
  readonly outboxErrors?: boolean;
}

interface Library extends Row {
  readonly library: string;
}

function rowsOf(libraries: readonly string[]): Library[] {
  return libraries.map((library, at) => ({ library, full: at > 0 }));
}

/**
 * All pairs of library and server version would take too long. So only the first library runs on every version,
 * and the others are dealt out among the versions that this machine has.
 */
function librariesOn(server: Server, servers: readonly Server[], libraries: readonly string[]): Library[] {
  const versions = servers.filter(({ dialect, missing }) => dialect === server.dialect && !missing);
  return rowsOf(libraries).filter((_, at) => at === 0 || versions[at % versions.length] === server);
}

export function guardSuite(
  { missing, build, libraries, roundTrips, mysqlWriter, outboxErrors = false }: Language,
  servers = SERVERS,
): void {
  // The scenarios mostly wait for a limit.
  vi.setConfig({ maxConcurrency: 8 });

  describe.skipIf(missing)(missing ?? 'fenced', () => {
    let program: Awaited<ReturnType<typeof build>>;
    let cluster: ProcessCluster;
    const start = (library: string, url: string): Promise<Adapter> =>
      Adapter.start(program.command, cluster.endpoints, { GUARD_LIBRARY: library, GUARD_URL: url });

    beforeAll(async () => {
      program = await build();
      cluster = await ProcessCluster.started({ nodes: 1 });
    }, BUILD_LIMIT_MS);
    afterAll(async () => {
      await program[Symbol.asyncDispose]?.();
      await cluster[Symbol.asyncDispose]();
    });

    for (const server of servers)
      describe.skipIf(server.missing)(server.name, runOf(server), () => {
        let database: Database;
        beforeAll(async () => {
          database = await server.start();
          return () => database[Symbol.asyncDispose]();
        });

        describeEach(librariesOn(server, servers, libraries[server.dialect]))('$library', ({ library }) => {
          let adapter: Adapter;
          beforeAll(async () => {
            adapter = await start(library, database.url('app'));
            return () => adapter[Symbol.asyncDispose]();
          });

          it.each(Object.entries(CALLER_SCENARIOS))('%s', async (_, scenario) =>
            scenario(await Stage.start(adapter, database)),
          );
          it('bounds the wait for a paused holder', async () => pausedHolder(await Stage.start(adapter, database)));
          it.concurrent.each(Object.entries(SCENARIOS))('%s', async (_, scenario) =>
            scenario(await Stage.start(adapter, database)),
          );
          if (server.dialect === 'postgres')
            it.concurrent.each(Object.entries(LOSS_SCENARIOS))('%s', async (_, scenario) =>
              scenario(await Stage.start(adapter, database), cluster),
            );

          const trips = server.dialect === 'postgres' ? roundTrips[library] : undefined;
          const [writes, batches] = [trips?.write !== undefined, trips?.write === 1];
          if (server.dialect === 'postgres')
            it.concurrent.each(Object.entries(POSTGRES_SCENARIOS))('%s', async (_, scenario) =>
              scenario(await Stage.start(adapter, database), writes),
            );
          // Without a batch, `write` is a loop inside `fenced`.
          const options = runOf({ full: !batches });
          const scenarios = { ...(batches && BATCH_SCENARIOS), ...(writes && WRITE_SCENARIOS) };
          for (const [name, scenario] of Object.entries(scenarios))
            it.concurrent(`write ${name}`, options, async () => scenario(await Stage.start(adapter, database)));
          if (writes || library === mysqlWriter)
            it('write commits the statements, and returns their row counts', async () =>
              commitsStatements(await Stage.start(adapter, database)));
          for (const call of ['fenced', 'write'] as const) {
            if (call === 'write' && !writes && library !== mysqlWriter) continue;
            if (server.dialect === 'postgres')
              it(`${call} enqueues exact payloads, or none`, async () =>
                enqueues(await Stage.start(adapter, database), call));
            if (outboxErrors)
              it(`${call} says why it cannot enqueue`, async () =>
                explainsMissingOutbox(await Stage.start(adapter, database), call));
          }
          if (server.dialect === 'postgres')
            it('takes the documented round trips', options, async () => {
              expect(await countRoundTrips(database, (url) => start(library, url), writes)).toEqual(trips);
            });
          else
            it('takes no further round trip under a new token', { tags: [FULL_TAG] }, () =>
              raisesWithoutRoundTrip(database, (url) => start(library, url)),
            );
          if (hasReachablePool(library, server.dialect))
            it('leaves a connection that has become read-only', options, () =>
              leavesReadOnlyServer(database, (url) => start(library, url), writes),
            );
          if (library === libraries[server.dialect][0])
            it('migrates, grants and protects', { tags: server.dialect === 'mysql' ? [EXTENDED_TAG] : [] }, () =>
              features.migration(adapter, database, (url) => start(library, url)),
            );
        });
      });

    for (const { library, full } of rowsOf(libraries.redis))
      it.skipIf(REDIS.missing)(`guards Redis with ${library}, and converts headers`, runOf({ full }), async () => {
        await using server = await RedisServer.start();
        await using adapter = await start(library, `redis://127.0.0.1:${server.port}`);
        await using connection = await IOREDIS.connect(server.port);
        await features.unsafeRedis(adapter, connection);
        await features.redis(adapter, connection, 'orders/eu');
        await features.severalOnRedis(adapter, connection);
        await features.headers(adapter);
        await features.messageHeaders(adapter);
      });
  });
}
