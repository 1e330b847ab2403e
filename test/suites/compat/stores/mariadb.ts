import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as guard from 'fencepost/guard/mysql';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import { execute } from '../../../support/processes/child.js';
import { MARIADB, MariadbServer } from '../../../support/third-party/mariadb.js';
import { readCompressed, writeCompressed } from '../compressed.js';
import { outcomeInAnyRelease, type StoreKind } from './store.js';

const FILE = 'dump.sql.gz';
const PRUNED = 'pruned/1';
const [KIND = { name: 'MariaDB', product: 'MariaDB', program: undefined } as const] = MARIADB;

/** One table for each kind of protection, and `account` for the row layout. */
const TABLES = `
  create table stock (domain varchar(255) primary key, value text) character set utf8mb4;
  create table ledger (entry text);
  create table account (
    domain varchar(255) primary key, value text, fence_token bigint not null default 0, fence_issuer varbinary(512),
    fence_writes bigint unsigned not null default 0
  ) character set utf8mb4;
  call fencing_protect_by_column('stock', 'domain');`;

/** The fixture is a dump of the database, with the procedures and triggers of its time. */
export const mariadb: StoreKind = {
  name: 'mariadb',
  migrates: true,
  schemaFolder: 'sql/mysql',
  missing: KIND.program === undefined ? KIND.name : undefined,
  async start(build) {
    const { mysqlFence, mysqlRows } = build.load('fencepost/guard/mysql') as typeof guard;
    const server = await MariadbServer.start(KIND);
    const { user, host, port, database } = server.connection;
    const pool = server.pool({ supportBigNumbers: true, bigNumberStrings: true });
    const query = async (sql: string, ...values: string[]) =>
      (await pool.query(sql, values))[0] as Record<string, unknown>[];
    // The default limit of three seconds can pass on a busy machine.
    const fence = () => mysqlFence(pool, { limitMs: 60_000 });
    return {
      address: `mysql://${user}@${host}:${port}/${database}`,
      async create() {
        for (const name of ['fencing', 'protect']) {
          server.apply(await readFile(build.resolve(`fencepost/guard/mysql/${name}.sql`), 'utf8'));
        }
        server.apply(TABLES);
      },
      async save(folder) {
        const connection = ['--no-defaults', `--host=${host}`, `--port=${port}`, `--user=${user}`, '--protocol=tcp'];
        const { stdout } = await execute('mariadb-dump', [...connection, '--routines', '--skip-comments', database]);
        // Older clients reject the line that enables the sandbox mode.
        writeCompressed(join(folder, FILE), stdout.replace(/^.*enable the sandbox mode.*\n/, ''));
      },
      restore(folder) {
        server.apply(readCompressed(join(folder, FILE)));
        return Promise.resolve();
      },
      guards() {
        const rows = mysqlRows(pool, { table: 'account', key: 'domain' });
        const upsert = 'insert into stock values (?, ?) on duplicate key update value = values(value)';
        const reader = (table: string) => async (domain: string) =>
          (await query(`select value from ${table} where domain = ?`, domain))[0]?.['value'];
        return Promise.resolve([
          {
            layout: 'domain',
            write: (lease, value) => outcomeOf(fence().fenced(lease, (tx) => tx.query(upsert, [lease.domain, value]))),
            read: reader('stock'),
          },
          {
            layout: 'row',
            async write(lease, value) {
              await query('insert ignore into account (domain) values (?)', lease.domain);
              return outcomeInAnyRelease(rows.change(lease, lease.domain, { set: 'value = ?', values: [value] }));
            },
            read: reader('account'),
          },
        ]);
      },
      async addExtras(lease) {
        await query(`call fencing_protect('ledger', ?)`, lease.domain);
        await fence().reset(lease, 'a note from an operator');
        if (Number(server.apply('select version from fencing_settings')) < 5) return;
        server.apply('create table wallet (balance int, note int); insert into wallet values (0, 0)');
        const partial = [{ table: 'wallet', domain: lease.domain, columns: ['balance'], operations: ['update'] }];
        for (const call of [`fencing_protect_all_sql('${JSON.stringify(partial)}')`, 'fencing_enable_floors_sql()'])
          server.apply(server.apply(`call ${call}`));
        await fence().fenced({ ...lease, domain: PRUNED }, () => undefined);
        await query("call fencing_prune('pruned/', 0, 'old orders', null)");
      },
      async probe(lease) {
        const write = (sql: string) =>
          query(sql).then(
            () => 'accepted',
            (error: unknown) => (error as { sqlState: string }).sqlState,
          );
        const unfencedWrites = {
          stock: await write(`insert into stock values ('unfenced', '')`),
          ledger: await write(`insert into ledger values ('unfenced')`),
          coveredColumn: await write('update wallet set balance = balance + 1'),
          otherColumn: await write('update wallet set note = note + 1'),
          otherOperation: await write('insert into wallet values (0, 0)'),
        };
        const fenced = await outcomeOf(
          fence().fenced(lease, (tx) => tx.change(`insert into ledger values ('fenced')`)),
        );
        const history = await query(
          'select convert(domain using utf8mb4) as domain, token_after, note from fencing_history',
        );
        const pruned = await outcomeOf(fence().fenced({ ...lease, domain: PRUNED }, () => undefined));
        return { unfencedWrites, fencedLedgerWrite: fenced.status, prunedToken: pruned.status, history };
      },
      [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
    };
  },
};
