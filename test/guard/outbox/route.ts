/** The processes between a producer and the receiver of the queue `pay`. They end with the test. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { CURRENT } from '../../suites/compat/build.js';
import { confined, startDaemon } from '../../support/third-party/daemon.js';
import { newPool, POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import type { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { ENVIRONMENT, fencepost, ROOT } from '../../support/processes/package.js';

export const TTL_MS = 3_000;
/** A new standby needs the log from the start of its copy. */
const SETTINGS = ['fsync=off', 'wal_keep_size=64MB'];

export type Route = Awaited<ReturnType<typeof startRoute>>;

/** `config` has settings of the nodes. The nodes, producers and dispatchers get the `variables`. */
export async function startRoute(context: TestContext, nodes: number, { config = {}, variables = {} } = {}) {
  const kind = POSTGRES.findLast(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  let database = await PostgresServer.start(kind, SETTINGS);
  context.onTestFinished(() => database[Symbol.asyncDispose]());
  let addressed = database;
  const address = await TcpProxy.start(() => ({ host: '127.0.0.1', port: addressed.connection.port }));
  context.onTestFinished(() => address.close());
  const environment = Object.fromEntries(Array.from({ length: nodes }, (_, at) => [`n${at + 1}`, variables]));
  const cluster = endWithTest(await ProcessCluster.started({ nodes, config, environment }));
  const proxies: TcpProxy[] = [];
  for (const { clientAddress } of cluster.nodes) {
    const proxy = await TcpProxy.start(Number(clientAddress.split(':')[1]));
    context.onTestFinished(() => proxy.close());
    proxies.push(proxy);
  }
  const endpoints = proxies.map((proxy) => proxy.address);
  const pool = newPool({ ...database.connection, port: address.port });
  context.onTestFinished(() => pool.end());
  await pool.query('create role app login');
  const url = (user: string): string => `postgres://${user}@127.0.0.1:${address.port}/postgres`;
  const [port, file] = [await freePort(), join(temporaryFolder(), 'received')];
  writeFileSync(file, '');
  const [receiverUrl, secret] = [`http://127.0.0.1:${port}`, `whsec_${randomBytes(32).toString('base64')}`];
  const env = { ...ENVIRONMENT, FENCEPOST_ENDPOINTS: endpoints.join(), FENCEPOST_WEBHOOK_SECRET: secret };
  const receiver = confined(process.execPath, [join(import.meta.dirname, 'receiver.mjs'), String(port), file]);
  const run = ['outbox', 'run', 'pay', '--at', url('app'), '--post', receiverUrl, '--ttl-ms', String(TTL_MS)];
  return {
    /** The primary. */
    get database(): PostgresServer {
      return database;
    },
    /** Replaces the primary. Until `meanwhile` has ended, the address leads to a standby, which then keeps running. */
    async switchOver(meanwhile: () => Promise<unknown>): Promise<void> {
      const former = database;
      const bystander = endWithTest(await former.standby(SETTINGS));
      database = await former.standby(SETTINGS);
      const replication = former.pool();
      await until('both standbys to stream', async () => {
        const { rowCount } = await replication.query("select from pg_stat_replication where state = 'streaming'");
        return rowCount === 2;
      });
      addressed = bystander;
      // A clean shutdown first sends all commits to the standbys.
      await former[Symbol.asyncDispose]();
      await database.pool().query('select pg_promote()');
      await meanwhile();
      addressed = database;
    },
    cluster,
    proxies,
    /** The addresses of the proxies in front of the nodes. */
    endpoints,
    variables,
    pool,
    url,
    receiverUrl,
    secret,
    migrate: () => CURRENT.command(['fence', 'migrate', '--grant', 'app', '--at', url('postgres')], ROOT),
    startReceiver: async () => endWithTest(await startDaemon(receiver, /listening/, { env })),
    startDispatcher: (): Child => endWithTest(fencepost(run, { env: { ...env, ...variables } })),
    /** The bodies that the receiver has accepted, oldest first. */
    received: (): string[] => readFileSync(file, 'utf8').match(/\{.*\}$/gm) ?? [],
    forgetReceived: (): void => {
      writeFileSync(file, '');
    },
    isEmpty: async () => (await pool.query('select from fencing.outbox limit 1')).rowCount === 0,
  };
}

export function ofDomain(bodies: readonly string[], domain: string): string[] {
  return bodies.filter((body) => body.includes(`"${domain}"`));
}
