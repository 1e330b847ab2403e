import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { type MariadbKind, MariadbServer } from '../../../support/third-party/mariadb.js';
import { type PostgresKind, PostgresServer } from '../../../support/third-party/postgres.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { commandOf } from '../../../support/processes/package.js';
import { run } from './toolchain.js';

const LEDGER = 'create table ledger (domain varchar(255), entry varchar(255))';

/** The servers that the tests in `clients/go` use. */
export class GoServers implements AsyncDisposable {
  readonly #home: string;
  readonly #started: AsyncDisposable[] = [];

  /** `home` is the folder for certificates and tokens. */
  constructor(home: string) {
    this.#home = home;
  }

  /** Starts a cluster of one node. */
  async startNode(config: Record<string, unknown> = {}): Promise<ProcessNode> {
    const cluster = await ProcessCluster.create({ nodes: 1, config });
    this.#started.push(cluster);
    const node = cluster.node();
    cluster.start(node, '--api-address', node.apiAddress);
    await until('the node to serve', () => node.log.includes('"serving"'), { more: () => cluster.logs() });
    return node;
  }

  /** Starts PostgreSQL with the role `app`, but without the fencing schema. */
  async startPostgres(kind: PostgresKind) {
    const server = await PostgresServer.start(kind);
    this.#started.push(server);
    const urlOf = (user: string, database = 'postgres'): string =>
      `postgres://${user}@127.0.0.1:${server.connection.port}/${database}?sslmode=disable`;
    const pool = server.pool();
    await pool.query(`create role app login; create role stranger login; ${LEDGER}; grant all on ledger to app`);
    return {
      pool,
      app: urlOf('app'),
      stranger: urlOf('stranger'),
      owner: urlOf('postgres'),
      fresh: urlOf('postgres', 'fresh'),
    };
  }

  /** Starts MariaDB or MySQL, and sets it up for the account `app`. */
  async #startMysql(kind: MariadbKind) {
    const server = await MariadbServer.start(kind);
    this.#started.push(server);
    const address = `127.0.0.1:${server.connection.port}`;
    const accounts = ['app', 'stranger'].map(
      (user) => `create user ${user}@localhost; grant all on ledger to ${user}@localhost`,
    );
    server.apply([LEDGER, ...accounts].join(';'));
    await this.#fencepost(`fence migrate --grant app@localhost --at mysql://root@${address}/app`);
    return {
      app: `app@tcp(${address})/app`,
      stranger: `stranger@tcp(${address})/app`,
      owner: `root@tcp(${address})/app`,
      fresh: `root@tcp(${address})/fresh`,
    };
  }

  /** Starts the nodes with TLS. Returns the content of the variable `FENCEPOST_TEST_NODES`. */
  async describeNodes(plain: ProcessNode): Promise<object> {
    await this.#fencepost('cert --dir . --node n1=127.0.0.1 --client alice');
    const created = await this.#fencepost('token create billing --holder billing/ --out billing.token');
    const billing = { name: 'billing', tokenHashes: [/sha256:\w+/.exec(created)?.[0]], holder: ['billing/'] };
    await writeFile(join(this.#home, 'access.json'), JSON.stringify({ principals: [billing] }));
    const pem = (name: string): string => join(this.#home, `${name}.pem`);
    const tls = { clientCertFile: pem('n1/server'), clientKeyFile: pem('n1/server-key') };
    const peer = { peerCertFile: pem('n1/peer'), peerKeyFile: pem('n1/peer-key'), peerCaFile: pem('n1/peer-ca') };
    const secure = await this.startNode({ ...tls, accessFile: join(this.#home, 'access.json') });
    const mutual = await this.startNode({ ...tls, ...peer, clientCaFile: pem('n1/ca') });
    return {
      plain: plain.clientAddress,
      tls: secure.clientAddress,
      mutual: mutual.clientAddress,
      plainApi: plain.apiAddress,
      tlsApi: secure.apiAddress,
      caFile: pem('alice/ca'),
      certFile: pem('alice/client'),
      keyFile: pem('alice/client-key'),
      bearerTokenFile: join(this.#home, 'billing.token'),
    };
  }

  /** Starts databases. Returns the content of the variable `FENCEPOST_TEST_DATABASES`. */
  async describeDatabases(postgres: readonly PostgresKind[], mysql: readonly MariadbKind[]): Promise<object[]> {
    const databases = [];
    for (const kind of postgres) {
      const { app, stranger, owner, fresh } = await this.startPostgres(kind);
      await this.#fencepost(`fence migrate --grant app --at ${owner}`);
      databases.push({ name: 'PostgreSQL', driver: 'postgres', app, stranger, owner, fresh });
    }
    for (const kind of mysql)
      databases.push({ name: kind.product, driver: 'mysql', ...(await this.#startMysql(kind)) });
    return databases;
  }

  #fencepost(line: string): Promise<string> {
    return run([process.execPath, commandOf(), ...line.split(' ')], this.#home);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map(async (each) => each[Symbol.asyncDispose]()));
  }
}
