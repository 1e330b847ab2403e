/** A node and a PostgreSQL server for the tests of `--fence`. Each test gets a domain, and a table that it protects. */
import { beforeAll, beforeEach } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { endWithTest } from '../../support/cleanup.js';
import type { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';
import type { PostgresKind } from '../../support/third-party/postgres.js';

export const UPDATE = 'update stock set qty = qty + 1 where id = 1';
export const psql = (...statements: string[]) => [
  'psql',
  '-XAtq',
  '-vON_ERROR_STOP=1',
  ...statements.map((sql) => `-c${sql}`),
];

export class FenceStage {
  db!: FencedDatabase;
  cluster!: ProcessCluster;
  domain = '' as Domain;
  #endpoint = '';

  constructor(kind: PostgresKind) {
    let tests = 0;
    beforeAll(async () => {
      this.db = await FencedDatabase.start(kind);
      await this.db.pool.query("create role app login; select fencing.grant_access('app')");
      return () => this.db[Symbol.asyncDispose]();
    });
    beforeAll(async () => {
      this.cluster = await ProcessCluster.started({ nodes: 1 });
      this.#endpoint = (await this.cluster.untilLeader()).clientAddress;
      return () => this.cluster[Symbol.asyncDispose]();
    });
    beforeEach(async () => {
      this.domain = `jobs/${++tests}` as Domain;
      await this.db.pool.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'");
      await this.db.clear();
      await this.db.pool.query(
        `grant all on stock to app; select fencing.protect('stock', '${this.domain}', null, 'enforce')`,
      );
    });
  }

  get url(): string {
    return `postgres://app@127.0.0.1:${this.db.server.connection.port}/postgres`;
  }

  /** Starts `fencepost` with the variables that lead to the node and to the database. */
  start(words: readonly string[], variables: Record<string, string> = {}): Child {
    const database = {
      PGHOST: '127.0.0.1',
      PGPORT: String(this.db.server.connection.port),
      PGUSER: 'app',
      PGDATABASE: 'postgres',
    };
    const env = { FENCEPOST_ENDPOINTS: this.#endpoint, ...database, ...variables };
    return endWithTest(fencepost(words, { detached: true, env }));
  }

  run(command: readonly string[], { url = this.url, ttl = '10m', variables = {} } = {}): Child {
    return this.start(['run', this.domain, '--ttl', ttl, '--fence', url, '--', ...command], variables);
  }

  async lease() {
    const call = { type: 'get', domain: this.domain, freshness: 'linearizable' } as const;
    return (await this.cluster.call(await this.cluster.untilLeader(), call)).answer.lease;
  }

  /** Pauses `holder` but not its command, and ends its lease. Its watchdog waits for the long TTL. */
  async depose(holder: Child): Promise<void> {
    holder.signal('SIGSTOP');
    const lease = await this.lease();
    if (lease === undefined) throw new Error('nobody holds the domain');
    const call = { type: 'forceRelease', domain: this.domain, token: lease.token, note: 'paused' } as const;
    await this.cluster.call(await this.cluster.untilLeader(), call);
  }

  /** Returns how often {@link UPDATE} has been committed. */
  updates(): Promise<unknown> {
    return this.db.one('select qty - 10 from stock where id = 1');
  }
}
