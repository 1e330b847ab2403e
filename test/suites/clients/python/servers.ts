/** The servers that the tests in `clients/python/tests` use. */
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { MARIADB, type MariadbKind, MariadbServer } from '../../../support/third-party/mariadb.js';
import { POSTGRES, type PostgresKind, PostgresServer } from '../../../support/third-party/postgres.js';
import { RedisCluster } from '../../../support/third-party/redis-cluster.js';
import { REDIS } from '../../../support/third-party/redis.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { commandOf, ROOT } from '../../../support/processes/package.js';
import { output } from './environment.js';

const CLI = [process.execPath, commandOf(ROOT)];
const LEDGER = 'create table ledger (domain varchar(255), token bigint, worker text, step integer)';

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);
const mariadb = MARIADB.find(({ program }) => program !== undefined);

/** Why the servers cannot run, or undefined if they can. */
export const serversMissing =
  postgres && mariadb
    ? REDIS.missing
    : 'needs apt-get install postgresql mariadb-server, npm ci --prefix test/support/third-party';

/** Starts the servers, adds them to `started`, and returns the value of the variable `TEST_SERVERS`. */
export async function startServers(started: AsyncDisposable[]): Promise<string> {
  if (postgres === undefined || mariadb === undefined) throw new Error(serversMissing);
  const secrets = await mkdtemp(join(tmpdir(), 'fencepost-secrets-'));
  started.push({ [Symbol.asyncDispose]: () => rm(secrets, { recursive: true, force: true }) });
  const databases = { postgres: await startPostgres(postgres, started), mariadb: await startMariadb(mariadb, started) };
  const redis = await RedisCluster.start(REDIS, ['--appendonly', 'yes', '--appendfsync', 'always']);
  started.push(redis);

  await output([...CLI, 'cert', '--dir', 'certs', '--node', 'n1=127.0.0.1', '--client', 'app'], secrets);
  await output([...CLI, 'token', 'create', 'app', '--holder', 'py/', '--out', 'holder.token'], secrets);
  const token = (await readFile(join(secrets, 'holder.token'), 'utf8')).trim();
  const tokenHashes = [`sha256:${createHash('sha256').update(token).digest('hex')}`];
  const accessFile = join(secrets, 'access.json');
  await writeFile(accessFile, JSON.stringify({ principals: [{ name: 'app', tokenHashes, holder: ['py/'] }] }));

  const pem = (name: string): string => join(secrets, 'certs/n1', `${name}.pem`);
  const server = { clientCertFile: pem('server'), clientKeyFile: pem('server-key') };
  const peer = { peerCertFile: pem('peer'), peerKeyFile: pem('peer-key'), peerCaFile: pem('peer-ca') };
  // A single node holds no election on a busy machine. The conformance suite covers several.
  const plain = await startNode({}, started);
  const tls = await startNode({ ...server, accessFile }, started);
  const mutual = await startNode({ ...server, ...peer, clientCaFile: pem('ca') }, started);
  return JSON.stringify({
    ...databases,
    redis: redis.port,
    secrets,
    cli: CLI,
    plain: plain.clientAddress,
    api: plain.apiAddress,
    tls: tls.clientAddress,
    mutual: mutual.clientAddress,
  });
}

async function startNode(config: Record<string, string>, started: AsyncDisposable[]): Promise<ProcessNode> {
  const cluster = await ProcessCluster.create({ nodes: 1, config });
  started.push(cluster);
  const node = cluster.node();
  cluster.start(node);
  // The cluster's own probes have no credentials, so the log tells when the node is ready.
  const ready = (): boolean => node.log.includes('"serving"') && node.log.includes('raising the cluster version');
  await until('the node to serve', ready, { more: () => cluster.logs() });
  return node;
}

async function guardSql(folder: string): Promise<string> {
  const files = ['fencing.sql', 'protect.sql'].map((file) => readFile(join(ROOT, 'sql', folder, file), 'utf8'));
  return (await Promise.all(files)).join('\n');
}

async function startPostgres(kind: PostgresKind, started: AsyncDisposable[]): Promise<object> {
  const server = await PostgresServer.start(kind);
  started.push(server);
  await server.pool().query(`${await guardSql('postgres')}
    ${LEDGER};
    select fencing.protect('ledger', domain_column => 'domain', mode => 'enforce');
    create role app login;`);
  return server.connection;
}

async function startMariadb(kind: MariadbKind, started: AsyncDisposable[]): Promise<object> {
  const server = await MariadbServer.start(kind);
  started.push(server);
  server.apply(await guardSql('mysql'));
  server.apply(`${LEDGER}; call fencing_protect_by_column('ledger', 'domain');`);
  return server.connection;
}
