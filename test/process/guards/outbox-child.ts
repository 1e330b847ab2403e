/**
 * The two programs of `outbox.full.process.test.ts`. The producer updates an order and enqueues a mail, and the dispatcher sends the
 * mails. Neither checks whether it still holds its lease.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as library from '../../../src/client/index.js';
import type * as postgres from '../../../src/guard/postgres/index.js';
import type * as outbox from '../../../src/guard/postgres/outbox.js';
import { readChildConfig } from '../../chaos/child-config.js';
import type { Pool } from '../../servers/postgres.js';

/** The child's start options. */
export interface OutboxConfig {
  readonly role: 'producer' | 'dispatcher';
  readonly name: string;
  readonly package: string;
  readonly endpoints: readonly string[];
  /** Connection options for the PostgreSQL driver. */
  readonly connection: object;
  readonly ttlMs: number;
  readonly waitMs: number;
  /** The URL of the mail server. */
  readonly url: string;
  /** Whether a producer uses the guard. */
  readonly guarded: boolean;
}

/** A message from the child to the test. */
export type OutboxReport =
  /** A producer holds the order's lease and has read the order. */
  | { readonly type: 'read'; readonly status: string }
  /** A producer has tried to change the order. */
  | { readonly type: 'wrote'; readonly status: string }
  /** A dispatcher holds its lease. */
  | { readonly type: 'leads'; readonly token: string }
  /** The guard rejected a dispatcher. */
  | { readonly type: 'refused'; readonly status: string };

/** A message from the test to a producer, with the order's new status. */
export interface OutboxTask {
  readonly status: string;
}

const config = readChildConfig() as OutboxConfig;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const load = (path: string): Promise<unknown> => import(join(config.package, 'dist', path));
const { connect } = (await load('client/index.js')) as typeof library;
const { enqueue, outboxDispatcher, outboxDomain } = (await load('guard/postgres/outbox.js')) as typeof outbox;
const { postgresFence } = (await load('guard/postgres/index.js')) as typeof postgres;
const pg = createRequire(join(config.package, 'test/servers/package.json'))('pg') as {
  readonly Pool: new (connection: object) => Pool;
};
const pool = new pg.Pool(config.connection).on('error', () => undefined);
const client = connect({ endpoints: config.endpoints, holder: config.name });
const { ttlMs, waitMs } = config;

async function dispatch(): Promise<void> {
  const lease = await client.acquire(outboxDomain('mail'), { ttlMs, waitMs });
  say({ type: 'leads', token: lease.token.toString() });
  const dispatcher = outboxDispatcher(pool, {
    queue: 'mail',
    // The test pauses the dispatcher for longer than any delivery takes, and the delivery must then continue.
    workTimeoutMs: 60_000,
    async deliver({ id, payload }) {
      const headers = { 'idempotency-key': id, 'x-dispatcher': config.name, connection: 'close' };
      const response = await fetch(config.url, { method: 'POST', headers, body: JSON.stringify(payload) });
      if (!response.ok) throw new Error(`the mail server returned ${response.status}`);
    },
  });
  const refusal = await dispatcher.run(lease, new AbortController().signal);
  say({ type: 'refused', status: refusal?.status ?? '' });
}

async function produce(): Promise<void> {
  const lease = await client.acquire('orders/7', { ttlMs, waitMs });
  const fence = postgresFence(pool);
  if (config.guarded) await fence.open(lease);
  const { rows } = await pool.query<{ status: string }>('select status from orders where id = 7');
  const told = new Promise<OutboxTask>((done) => process.once('message', done));
  say({ type: 'read', status: rows[0]?.status ?? '' });
  const { status } = await told;
  const change = 'update orders set status = $1 where id = 7';
  const mail = { to: 'ann', text: `order 7 is ${status}` };
  if (config.guarded) {
    const done = await fence.run(lease, async (tx) => {
      await tx.change(change, [status]);
      await enqueue(tx, { queue: 'mail', domain: lease.domain, payload: mail });
    });
    say({ type: 'wrote', status: done.status });
    return;
  }
  const db = await pool.connect();
  await db.query('begin');
  await db.query(change, [status]);
  const row =
    'insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded) values ($1, $2, $3, $4, false)';
  await db.query(row, ['mail', lease.domain, lease.token, mail]);
  await db.query('commit');
  db.release();
  say({ type: 'wrote', status: 'applied' });
}

function say(report: OutboxReport): void {
  process.send?.(report);
}

await (config.role === 'producer' ? produce() : dispatch());
