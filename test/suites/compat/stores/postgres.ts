import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as outbox from 'fencepost/guard/outbox';
import type * as guard from 'fencepost/guard/postgres';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import { execute } from '../../../support/processes/child.js';
import { type Pool, type PostgresKind, PostgresServer } from '../../../support/third-party/postgres.js';
import type { Build } from '../build.js';
import { readCompressed, writeCompressed } from '../compressed.js';
import { type Guard, outcomeInAnyRelease, type Store, type StoreKind } from './store.js';

const FILE = 'dump.sql.gz';
const PRUNED = 'pruned/1';

/** One table for each kind of protection, and `account` for the row layout. */
const TABLES = `
  create table stock (domain text primary key, value text);
  create table ledger (entry text);
  create table legacy (entry text);
  create table account (domain text primary key, value text, fence_token bigint not null default 0, fence_issuer text);
  select fencing.protect('stock', domain_column => 'domain', mode => 'enforce');`;

/** The fixture is a dump of the database, with the functions and triggers of its time. */
export function postgres(kind: PostgresKind): StoreKind {
  return {
    name: 'postgres',
    migrates: true,
    schemaFolder: 'sql/postgres',
    missing: kind.bin === undefined ? kind.name : undefined,
    start: async (build) => new PostgresStore(build, await PostgresServer.start(kind), kind.bin ?? ''),
  };
}

class PostgresStore implements Store {
  readonly address: string;
  readonly #build: Build;
  readonly #server: PostgresServer;
  readonly #bin: string;
  readonly #pool: Pool;
  readonly #guard: typeof guard;
  readonly #outbox: typeof outbox;

  constructor(build: Build, server: PostgresServer, bin: string) {
    const { user, host, port, database } = server.connection;
    this.address = `postgres://${user}@${host}:${port}/${database}`;
    this.#build = build;
    this.#server = server;
    this.#bin = bin;
    this.#pool = server.pool();
    this.#guard = build.load('fencepost/guard/postgres') as typeof guard;
    this.#outbox = build.load('fencepost/guard/outbox') as typeof outbox;
  }

  async create(): Promise<void> {
    for (const name of ['fencing', 'protect', 'outbox']) {
      await this.#pool.query(await readFile(this.#build.resolve(`fencepost/guard/postgres/${name}.sql`), 'utf8'));
    }
    const prune = join(this.#build.resolve('fencepost/guard/postgres/fencing.sql'), '../prune.sql');
    if (existsSync(prune)) await this.#pool.query(await readFile(prune, 'utf8'));
    await this.#pool.query(TABLES);
  }

  async save(folder: string): Promise<void> {
    const { stdout } = await execute(join(this.#bin, 'pg_dump'), ['--no-owner', '--column-inserts', this.address]);
    // The driver loads the dump, and only psql understands these two commands.
    writeCompressed(join(folder, FILE), stdout.replace(/^\\(un)?restrict .*\n/gm, ''));
  }

  async restore(folder: string): Promise<void> {
    // A dump changes the settings of its session, so it gets a pool that nothing else uses.
    await this.#server.pool().query(readCompressed(join(folder, FILE)));
  }

  guards(): Promise<Guard[]> {
    const rows = this.#guard.postgresRows(this.#pool, { table: 'account', key: 'domain' });
    const upsert = 'insert into stock values ($1, $2) on conflict (domain) do update set value = $2';
    const reader = (table: string) => async (domain: string) =>
      (await this.#rows(`select value from ${table} where domain = $1`, domain))[0]?.['value'];
    return Promise.resolve([
      {
        layout: 'domain',
        write: (lease, value) =>
          outcomeOf(this.#fence().fenced(lease, (tx) => tx.change(upsert, [lease.domain, value]))),
        read: reader('stock'),
      },
      {
        layout: 'row',
        write: async (lease, value) => {
          await this.#rows('insert into account (domain) values ($1) on conflict do nothing', lease.domain);
          return outcomeInAnyRelease(rows.change(lease, lease.domain, { set: 'value = $1', values: [value] }));
        },
        read: reader('account'),
      },
    ]);
  }

  async addExtras(lease: guard.FencedLease): Promise<void> {
    const { domain } = lease;
    await this.#rows(`select fencing.protect('ledger', domain => $1, mode => 'enforce')`, domain);
    await this.#rows(`select fencing.protect('legacy', domain => $1, mode => 'observe')`, domain);
    await this.#rows(`insert into legacy values ('observed')`);
    await this.#fence().reset(lease, 'a note from an operator');
    const version = Number((await this.#rows('select version from fencing.settings'))[0]?.['version']);
    if (version >= 6) {
      await this.#rows('create table wallet as select 0 as balance, 0 as note');
      await this.#rows(`select fencing.protect('wallet', $1, null, 'enforce', '{balance}', '{update}')`, domain);
      await this.#fence().fenced({ ...lease, domain: PRUNED }, () => undefined);
      await this.#rows(`select fencing.prune('pruned/', '0', 'old orders')`);
    }
    const enqueue = async (payload: object): Promise<void> => {
      const outcome = await outcomeOf(
        this.#fence().fenced(lease, (tx) => this.#outbox.enqueue(tx, { queue: 'mail', domain, payload })),
      );
      assert.equal(outcome.status, 'applied');
    };
    await enqueue({ to: 'nobody' });
    const deliver = () => Promise.reject(new Error('no such mailbox'));
    await this.#outbox
      .outboxDispatcher(this.#pool, { queue: 'mail', maxAttempts: 1, deliver })
      .deliverDue(this.#dispatcherLease(lease, 0n));
    await enqueue({ to: 'ann', order: 1 });
    await enqueue({ to: 'ann', order: 2 });
    if (version >= 7) {
      const blocked = { ...lease, domain: 'blocked' };
      for (const payload of ['paid', 'shipped'])
        await this.#fence().fenced(blocked, (tx) =>
          this.#outbox.enqueue(tx, { queue: 'mail', domain: 'blocked', payload }),
        );
      await this.#rows(`update fencing.outbox set state = 'parked', keep_order = true where payload = '"paid"'`);
    }
  }

  async probe(lease: guard.FencedLease): Promise<object> {
    const write = (sql: string, ...values: string[]) =>
      this.#rows(sql, ...values).then(
        () => 'accepted',
        (error: unknown) => (error as { code: string }).code,
      );
    const unfencedWrites = {
      stock: await write(`insert into stock values ('unfenced', '')`),
      ledger: await write(`insert into ledger values ('unfenced')`),
      legacy: await write(`insert into legacy values ('unfenced')`),
      coveredColumn: await write('update wallet set balance = balance + 1'),
      otherColumn: await write('update wallet set note = note + 1'),
    };
    const fenced = await outcomeOf(
      this.#fence().fenced(lease, (tx) => tx.change(`insert into ledger values ('fenced')`)),
    );
    return {
      unfencedWrites,
      fencedLedgerWrite: fenced.status,
      prunedToken: (await outcomeOf(this.#fence().fenced({ ...lease, domain: PRUNED }, () => undefined))).status,
      observed: await this.#rows('select relation, operation, code, domain, count from fencing.observed'),
      history: await this.#rows('select domain, token_after, note from fencing.history'),
      outbox: await this.#drainOutbox(lease),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server[Symbol.asyncDispose]();
  }

  async #drainOutbox(lease: guard.FencedLease): Promise<object> {
    const delivered: object[] = [];
    const dispatcher = this.#outbox.outboxDispatcher(this.#pool, {
      queue: 'mail',
      deliver({ id, domain, token, payload, attempt }) {
        delivered.push({ id, domain, token: String(token), payload, attempt });
        return Promise.resolve();
      },
    });
    const earlierDispatcher = (await outcomeInAnyRelease(dispatcher.deliverDue(this.#dispatcherLease(lease, -1n))))
      .status;
    for (;;) {
      const outcome = await dispatcher.deliverDue(this.#dispatcherLease(lease, 1n));
      if (outcome.value === 0) break;
    }
    const setAside = await this.#rows('select id, payload, state, attempts from fencing.outbox_set_aside');
    return { earlierDispatcher, delivered, setAside };
  }

  #dispatcherLease(lease: guard.FencedLease, offset: bigint): guard.FencedLease {
    return { ...lease, domain: this.#outbox.outboxDomain('mail'), token: lease.token + offset };
  }

  #fence(): guard.PostgresFence {
    // The default limit of three seconds can pass on a busy machine.
    return this.#guard.postgresFence(this.#pool, { limitMs: 60_000 });
  }

  async #rows(sql: string, ...values: string[]): Promise<Record<string, unknown>[]> {
    return (await this.#pool.query<Record<string, unknown>>(sql, values)).rows;
  }
}
