/**
 * A worker of `lock-set.full.load.test.ts`. Under each lease it repeatedly reads the set, waits briefly, and writes the set back
 * with one more element. It records the status of every write, so that the test knows which elements were acknowledged.
 * It checks its lease before each read, as many programs do. Without the guard, that check is its only protection.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as library from '../../../src/client/index.js';
import type * as postgres from '../../../src/guard/postgres/index.js';
import { readChildConfig } from '../../chaos/child-config.js';
import type { Pool } from '../../servers/postgres.js';

/** The worker's start options. */
export interface SetWorkerConfig {
  readonly name: string;
  readonly package: string;
  readonly endpoints: readonly string[];
  /** Connection options for the PostgreSQL driver. */
  readonly connection: object;
  readonly ttlMs: number;
  readonly guarded: boolean;
}

const config = readChildConfig() as SetWorkerConfig;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const load = (path: string): Promise<unknown> => import(join(config.package, 'dist', path));
const { connect } = (await load('client/index.js')) as typeof library;
const { postgresFence } = (await load('guard/postgres/index.js')) as typeof postgres;
const pg = createRequire(join(config.package, 'test/servers/package.json'))('pg') as {
  readonly Pool: new (connection: object) => Pool;
};
const pool = new pg.Pool(config.connection).on('error', () => undefined);
const client = connect({ endpoints: config.endpoints, holder: config.name });
const fence = postgresFence(pool);

const ELEMENTS_PER_TENURE = 5;
const READ = 'select elements from lock_set';
const WRITE = 'update lock_set set elements = $1, by = $2';
let count = 0;

async function write(lease: library.Lease, values: readonly unknown[]): Promise<string> {
  if (config.guarded) return (await fence.run(lease, (tx) => tx.change(WRITE, values))).status;
  await pool.query(WRITE, [...values]);
  return 'applied';
}

async function tenure(lease: library.Lease): Promise<void> {
  if (config.guarded && (await fence.open(lease)).status !== 'applied') return;
  for (let at = 0; at < ELEMENTS_PER_TENURE && lease.isHeld(); at++) {
    const { rows } = await pool.query<{ readonly elements: readonly string[] }>(READ);
    await sleep(50 + Math.random() * 100);
    const element = `${config.name}-${count++}`;
    const status = await write(lease, [[...(rows[0]?.elements ?? []), element], config.name]);
    await pool.query('insert into answer values ($1, $2)', [element, status]);
  }
}

for (;;) {
  try {
    const lease = await client.acquire('set', { ttlMs: config.ttlMs, waitMs: 60_000 });
    await tenure(lease);
    await lease.release();
  } catch {
    // The cluster had no leader, or the database aborted the transaction. No write was recorded as acknowledged.
    await sleep(100);
  }
}
