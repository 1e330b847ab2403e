/** What the suites of this folder need from PostgreSQL or MySQL. */
import type { TransactionFence } from '../../../src/guard/core/adapter.js';
import type { ObserverOptions } from '../../../src/guard/core/observer.js';
import type { SqlStatement } from '../../../src/guard/core/statements.js';
import type { LeaseInput } from '../../../src/guard/core/types.js';
import type * as mysql from '../mysql/database.js';
import type * as postgres from '../postgres/database.js';
import { D } from '../lease.js';

/** A guard's handle, or a driver's connection. */
export interface Tx {
  query(sql: string): Promise<unknown>;
}

export type Guard<T extends Tx = Tx> = Pick<TransactionFence<T>, 'fenced'> & {
  write(lease: LeaseInput, statements: readonly SqlStatement[]): Promise<{ readonly rowCount: number | null }[]>;
};

export interface Options extends ObserverOptions {
  readonly limitMs?: number;
  readonly isolation?: 'read committed' | 'repeatable read' | 'serializable';
}

/** A guard with a route gets a pool of its own. */
export interface Route {
  readonly port?: number;
  readonly database?: string;
}

/** Options under which no work times out on a slow machine. */
export const PATIENT = { limitMs: 60_000 };

export const APPLIED = { status: 'applied', value: undefined, earlierIncarnation: undefined };

export const set = (qty: number, id = 1): string => `update stock set qty = ${qty} where id = ${id}`;
export const put = (qty: number) => (tx: Tx) => tx.query(set(qty)).then(() => undefined);

/** Returns the first column of a query's first row. */
export async function select(tx: Tx, sql: string): Promise<unknown> {
  const result = (await tx.query(sql)) as [object[]] | { readonly rows: object[] };
  const [row = {}] = Array.isArray(result) ? result[0] : result.rows;
  return Object.values(row)[0];
}

/** A running database. Its table `stock` and its fences are reset before each test. */
export interface Dialect {
  readonly name: 'postgres' | 'mysql';
  readonly db: postgres.FencedDatabase | mysql.FencedDatabase;
  /** The table of the fences. */
  readonly fences: string;
  /** A valid `limitMs` that a test can wait for. */
  readonly shortLimitMs: number;
  /** The fields by which the driver's errors show their cause. */
  readonly errors: Readonly<Record<'deadlock' | 'unknownColumn', object>>;
  readonly sql: {
    /** Takes a minute. */
    readonly sleep: string;
    readonly sessionId: string;
    /** A table of the sessions, with the columns `id` and `running`. */
    readonly sessions: string;
    kill(sessionId: number): string;
  };
  /** Protects `stock` by its column `domain`. */
  protect(): Promise<unknown>;
  /** Counts the sessions that wait for a lock. */
  waiting(): Promise<number>;
}

export function postgresDialect(db: postgres.FencedDatabase): Dialect {
  return {
    name: 'postgres',
    db,
    fences: 'fencing.fence',
    shortLimitMs: 300,
    errors: { deadlock: { code: '40P01' }, unknownColumn: { code: '42703' } },
    sql: {
      sleep: 'select pg_sleep(60)',
      sessionId: 'select pg_backend_pid()',
      sessions: "(select pid as id, case when state = 'active' then query end as running from pg_stat_activity) s",
      kill: (id) => `select pg_terminate_backend(${id})`,
    },
    protect: () => db.one("select fencing.protect('stock', domain_column => 'domain', mode => 'enforce')"),
    waiting: async () => Number(await db.one('select count(*) from pg_locks where not granted')),
  };
}

export function mysqlDialect(db: mysql.FencedDatabase): Dialect {
  return {
    name: 'mysql',
    db,
    fences: 'fencing_fence',
    shortLimitMs: 2_000,
    errors: { deadlock: { errno: 1213 }, unknownColumn: { code: 'ER_BAD_FIELD_ERROR' } },
    sql: {
      sleep: 'select sleep(60)',
      sessionId: 'select connection_id()',
      sessions: '(select id, info as running from information_schema.processlist) s',
      kill: (id) => `kill connection ${id}`,
    },
    protect: () => db.protect('fencing_protect_by_column', ['stock', 'domain']),
    waiting: () => db.waiting(),
  };
}

/** Returns the committed quantity of the first row, and the token of a fence. */
export async function stored(
  { db, fences }: Dialect,
  domain = D,
): Promise<{ qty: unknown; fence: number | undefined }> {
  const token = await db.one(`select token from ${fences} where domain = '${domain}' and token > 0`);
  const qty = await db.one('select qty from stock where id = 1');
  return { qty, fence: token === undefined ? undefined : Number(token) };
}
