/** What the databases of the histories share. Each has the protected table `ledger`, and a role for the application. */
import type { FenceStore, ResourceKind } from '../../../src/cli/admin/store.js';
import { FOLDER } from '../../cli/fence/support.js';

export const LEVELS = ['read committed', 'repeatable read', 'serializable'] as const;
export type Level = (typeof LEVELS)[number];
export type Rows = readonly Readonly<Record<string, unknown>>[];
export type Query = (sql: string) => Promise<Rows>;
type Work = (query: Query) => Promise<unknown>;

export interface Lease {
  readonly domain: string;
  readonly token: bigint;
  readonly cluster: string;
  readonly incarnation: string;
  readonly shared?: boolean;
}

export interface Guard {
  fenced(leases: readonly Lease[], work: Work): Promise<unknown>;
  write(lease: Lease, sql: string): Promise<unknown>;
}

export interface Subject extends AsyncDisposable {
  /** Returns a new guard, which remembers no token. */
  guard(level: Level): Guard;
  /** Kills the server, and waits until it has recovered. */
  crash(): Promise<void>;
  /** Lends a connection, and then rolls it back. */
  session<T>(work: (query: Query) => Promise<T>): Promise<T>;
  /** Runs `work` on a connection that carries the lease. With `raises`, it first does what `run --fence` does. */
  program?(lease: Lease, raises: boolean, work: Work): Promise<unknown>;
  prune(prefix: string): Promise<unknown>;
  begin(level: Level): string[];
  advance(lease: Lease): string;
  /** Lists scripts that try to write in the domain of `lease` without it, by means that only this database has. */
  evasions?(lease: Lease, other: Lease, began: number): readonly string[][];
  readonly maintenance: string;
  readonly disconnect: string;
}

export const LIMIT_MS = 60_000;
export const COLUMNS = 'id serial primary key, domain varchar(99), token int, began int';
export const INDEX = 'create index by_domain on ledger (domain, token)';

export function rowsOf(tx: { query(sql: string): Promise<{ readonly rows: Rows }> }): Query {
  return async (sql) => (await tx.query(sql)).rows;
}

export async function prune(kind: ResourceKind, address: string, prefix: string): Promise<void> {
  const store = (await kind.open(address, { folder: FOLDER, timeoutMs: LIMIT_MS })) as Required<FenceStore>;
  await store.prune({ prefix, olderThanMs: 0, note: 'a history' }).finally(() => store.close());
}
