/** A MariaDB or MySQL server with the fencing procedures and a small table, for tests that use plain SQL. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type MariadbKind, MariadbServer, type Pool, type PoolConnection } from '../../support/third-party/mariadb.js';

/** The package's SQL files, in the order in which they are applied. */
export const MIGRATIONS = [read('fencing.sql'), read('protect.sql')] as const;
export const MIGRATION = MIGRATIONS.join('');

/** Returns a table expression whose column `seq` holds the integers from `first` to `last`. */
export function series(first: number, last: number): string {
  const numbers = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  return `json_table('${JSON.stringify(numbers)}', '$[*]' columns (seq int path '$')) numbers`;
}

/** Returns a query for every session setting that a guard changes. */
export function settingsSql({ product }: MariadbKind): string {
  const own =
    product === 'MySQL'
      ? ['max_execution_time']
      : [
          'max_statement_time',
          'idle_transaction_timeout',
          'idle_write_transaction_timeout',
          'idle_readonly_transaction_timeout',
        ];
  const shared = [
    'autocommit',
    'completion_type',
    'innodb_lock_wait_timeout',
    'lock_wait_timeout',
    'net_read_timeout',
    'net_write_timeout',
    'wait_timeout',
  ];
  return `select concat_ws(' ', ${[...shared, ...own].map((name) => `@@session.${name}`).join(', ')}) as settings`;
}

/** Runs the statements, and returns the SQLSTATE of each, or `ok`. */
export async function states(connection: PoolConnection, ...statements: string[]): Promise<string> {
  const all = [];
  for (const sql of statements)
    all.push(
      await connection.query(sql).then(
        () => 'ok',
        (error: unknown) => (error as { sqlState: string }).sqlState,
      ),
    );
  return all.join(' ');
}

export class FencedDatabase implements AsyncDisposable {
  readonly server: MariadbServer;
  readonly pool: Pool;
  readonly #kind: MariadbKind;

  private constructor(kind: MariadbKind, server: MariadbServer) {
    this.#kind = kind;
    this.server = server;
    this.pool = server.pool();
  }

  static async start(kind: MariadbKind, settings?: readonly string[]): Promise<FencedDatabase> {
    const server = await MariadbServer.start(kind, settings);
    server.apply(MIGRATION);
    return new FencedDatabase(kind, server);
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

  /** Calls a procedure that protects or unprotects a table. On MySQL, runs the statements of its `_sql` variant. */
  async protect(procedure: string, values: readonly string[], pool = this.pool): Promise<void> {
    if (this.#kind.product === 'MariaDB') {
      await pool.query(`call ${procedure}(?)`, [values]);
      return;
    }
    const connection = await pool.getConnection();
    try {
      const [results] = await connection.query(`call ${procedure}_sql(?)`, [values]);
      for (const { statement } of (results as { readonly statement: string }[][])[0] ?? [])
        await connection.query(statement);
    } finally {
      connection.destroy();
    }
  }

  /** Returns the first column of the first row. */
  async one(sql: string, values: unknown[] = []): Promise<unknown> {
    const [rows] = await this.pool.query(sql, values);
    return Object.values((rows as object[])[0] ?? {})[0];
  }

  /** Returns the number of transactions that are waiting for a row lock. */
  async waiting(): Promise<number> {
    const [rows] = await this.pool.query("show global status like 'Innodb_row_lock_current_waits'");
    return Number((rows as { readonly Value: string }[])[0]?.Value);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.server[Symbol.asyncDispose]();
  }
}

function read(name: string): string {
  return readFileSync(join('sql/mysql', name), 'utf8');
}
