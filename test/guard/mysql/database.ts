/** A MariaDB server with the fencing procedures and a small table, for tests that use plain SQL. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FencedLease } from '../../../src/guard/core/types.js';
import { type MariadbKind, MariadbServer, type Pool } from '../../servers/mariadb.js';

/** The package's SQL files, in the order in which they are applied. */
export const MIGRATIONS = [read('fencing.sql'), read('protect.sql')] as const;
export const MIGRATION = MIGRATIONS.join('');
/** The domain that most tests use. */
export const D = 'orders/eu';

export const lease = (token: number | bigint, more: Partial<FencedLease> = {}): FencedLease => ({
  domain: D,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a'.repeat(32),
  ...more,
});

export class FencedDatabase implements AsyncDisposable {
  readonly server: MariadbServer;
  readonly pool: Pool;

  private constructor(server: MariadbServer) {
    this.server = server;
    this.pool = server.pool();
  }

  static async start(kind: MariadbKind, settings?: readonly string[]): Promise<FencedDatabase> {
    const server = await MariadbServer.start(kind, settings);
    server.apply(MIGRATION);
    return new FencedDatabase(server);
  }

  /** Deletes all fences and recreates `stock`. */
  async clear(): Promise<void> {
    for (const sql of [
      'delete from fencing_fence',
      'delete from fencing_history',
      'drop table if exists stock',
      'create table stock (id int primary key, domain varchar(255), qty int)',
      "insert into stock values (1, 'orders/eu', 10), (2, 'orders/us', 20)",
    ])
      await this.pool.query(sql);
  }

  /** Returns the first column of the first row. */
  async one(sql: string, values: unknown[] = []): Promise<unknown> {
    const [rows] = await this.pool.query(sql, values);
    return Object.values((rows as object[])[0] ?? {})[0];
  }

  /** Returns the number of transactions that are waiting for a row lock. */
  async waiting(): Promise<number> {
    const sql = 'select variable_value from information_schema.global_status where variable_name = ?';
    return Number(await this.one(sql, ['INNODB_ROW_LOCK_CURRENT_WAITS']));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.server[Symbol.asyncDispose]();
  }
}

function read(name: string): string {
  return readFileSync(join('src/guard/mysql', name), 'utf8');
}
