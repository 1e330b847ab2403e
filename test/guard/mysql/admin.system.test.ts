/** Tests what an operator does beside running guards: migrations, partial protection, maintenance and pruning. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import type { FenceStore, Protection } from '../../../src/cli/admin/store.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { mysql } from '../../../src/cli/admin/mysql/store.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { FOLDER } from '../../cli/fence/support.js';
import {
  MARIADB_AND_MYSQL,
  MariadbServer,
  newPool,
  type Pool,
  type PoolConnection,
} from '../../support/third-party/mariadb.js';
import { FULL_TAG, runOf } from '../../support/gate.js';
import { until } from '../../support/until.js';
import { D, lease } from '../lease.js';
import { series, states } from './database.js';
import { oldSchema, type OldVersion } from './old-schemas.js';
import { describeEach } from '../../support/matrix.js';

// The table's name sorts before fencing_fence, which matters for the order of locks.
const BY_DOMAIN: Protection = { table: 'account', by: 'domain', value: D };
const BY_COLUMN: Protection = { table: 'account', by: 'column', value: 'domain' };
const INSERT = `insert into account (id, domain) values (2, '${D}')`;
const UPDATE = 'update account set qty = qty + 1';
const DELETE = 'delete from account';
const MAINTENANCE = "set @fencing_maintenance = 'on'";

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('an operator', () => {
    let server: MariadbServer;
    let store: Required<FenceStore>;
    let pool: Pool;
    let owner: PoolConnection;
    let app: PoolConnection;

    const open = () =>
      mysql.open(`mysql://owner@127.0.0.1:${server.connection.port}/app`, { folder: FOLDER, timeoutMs: 60_000 });
    const asOwner = (sql: string) =>
      server.apply(sql, 'app', [server.client, '--user=owner', '--default-character-set=utf8mb4']);
    const guard = () => mysqlFence(pool, { limitMs: 60_000 });
    const prune = (prefix = 'orders/', olderThanMs = 0) => store.prune({ prefix, olderThanMs, note: 'old' });
    const advance = (token: number, domain = D, issuer = 'prod') =>
      `call fencing_advance('${domain}', ${token}, '${issuer}', null)`;
    /** Returns the states of the application's statements, and rolls them back. */
    async function tried(...statements: string[]): Promise<string> {
      await app.query('begin');
      return await states(app, ...statements).finally(() => app.query('rollback'));
    }
    async function findings(): Promise<string[]> {
      const root = await mysql.open(`mysql://root@127.0.0.1:${server.connection.port}/app`, {
        folder: FOLDER,
        timeoutMs: 60_000,
      });
      const diagnosis = await root.diagnose().finally(() => root.close());
      return diagnosis.findings
        .map(({ code }) => code)
        .filter((code) => /^(?:trigger|column|floor|cascade|procedure)-/.test(code));
    }
    async function install(version: OldVersion, context: TestContext): Promise<void> {
      asOwner(await oldSchema(version, context));
      asOwner(asOwner(`call fencing_protect${kind.product === 'MySQL' ? '_sql' : ''}('account', '${D}')`));
      for (const name of ['enter', 'leave']) asOwner(`grant execute on procedure fencing_${name} to app`);
    }

    beforeAll(async () => {
      server = await MariadbServer.start(kind);
      server.apply(`create user owner, app; grant all on app.* to owner with grant option;
        grant select on performance_schema.* to owner`);
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());
    beforeEach(async () => {
      server.apply(`drop database app; create database app; use app;
        create table account (id int primary key, domain varchar(255), qty int, name varchar(9), rate float, parent int);
        insert into account values (1, '${D}', 0, 'a', 1, null); grant select, insert, update, delete on account to app`);
      store = (await open()) as Required<FenceStore>;
      pool = newPool({ ...server.connection, user: 'app' });
      const owners = newPool({ ...server.connection, user: 'owner' });
      [owner, app] = [await owners.getConnection(), await pool.getConnection()];
      return () => Promise.all([store.close(), pool.end(), owners.end()]);
    });

    it('repeats a migration without waiting for open transactions', async () => {
      const protections = [{ ...BY_COLUMN, columns: ['qty'], operations: ['update'] }];
      await store.migrate('app', protections);
      expect(await states(app, 'begin', advance(5), UPDATE, 'select * from fencing_fences')).toBe('ok ok ok ok');
      expect(await store.migrate('app', protections)).toEqual({ before: 9, replaced: [], skipped: [] });
    });

    it('runs concurrent migrations in turn', async () => {
      const other = await open();
      await Promise.all([store, other].map((each) => each.migrate('app', [BY_DOMAIN]))).finally(() => other.close());
      expect(asOwner('select count(*) from fencing_protected')).toBe('3\n');
    });

    it('gives up on a table in use, and leaves nothing behind', { tags: [FULL_TAG] }, async () => {
      await store.migrate('app', [BY_DOMAIN]);
      await states(owner, 'begin', 'select * from account');
      await expect(store.migrate('app', [BY_COLUMN])).rejects.toThrow(/innodb_trx, and try again/);
      expect([await tried(UPDATE), asOwner("show tables like 'fencing_locked'")]).toEqual(['FT002', '']);
    });

    it('changes triggers without failing a guard that has read the table and then writes it', async () => {
      await store.migrate('app', [BY_DOMAIN]);
      let migration: Promise<unknown> | undefined;
      await guard().fenced(lease(5), async (tx) => {
        await tx.query('select * from account');
        migration = store.migrate('app', [BY_COLUMN]);
        await until('the migration to wait', () => asOwner('show processlist').includes('metadata lock'));
        await tx.change(UPDATE);
      });
      await migration;
    });

    it('keeps a table protected if a change stops at any statement', async () => {
      await store.migrate('app', [BY_DOMAIN]);
      const plan = () => asOwner("call fencing_protect_by_column_sql('account', 'domain')").trim().split('\n');
      for (let count = plan().length; count > 0; count--) {
        asOwner(plan().slice(0, count).join('\n'));
        expect(await tried(INSERT, UPDATE, DELETE)).toBe('FT002 FT002 FT002');
        await store.migrate(undefined, [BY_DOMAIN]);
      }
    });

    // Version 1 ran only on MariaDB.
    for (const version of ([1, 2, 3] as const).slice(kind.product === 'MySQL' ? 1 : 0))
      it(
        `upgrades version ${version}, which the guard rejects, and prunes its fences`,
        runOf({ full: true }),
        async (context) => {
          await install(version, context);
          asOwner("start transaction; call fencing_advance('old/1', 5, null, null); commit");
          const write = () => outcomeOf(guard().fenced(lease(5, { domain: 'old/1' }), () => undefined));
          await expect(write()).rejects.toThrow(/run fencepost fence migrate/);
          await store.migrate();
          await prune('old/');
          expect(await write()).toEqual({ status: 'stale', fence: 6n });
          expect([await states(owner, UPDATE, MAINTENANCE, UPDATE), await findings()]).toEqual(['FT002 ok ok', []]);
        },
      );

    it('upgrades version 4 and prunes beside running guards', async (context) => {
      await install(4, context);
      await guard().fenced(lease(5, { domain: 'old/1' }), () => undefined);
      await expect(prune('old/')).rejects.toThrow(/run fencepost fence migrate/);
      expect(await findings()).toContain('trigger-outdated');
      const state = { running: true };
      const work = async () => {
        for (let count = 2; state.running; count++) {
          const { status } = await outcomeOf(
            guard().fenced(lease(count >> 1), async (tx) => {
              await tx.query('select * from account');
              await tx.change(UPDATE);
            }),
          );
          expect(status).toBe('applied');
        }
      };
      const upgrade = store.migrate().then(() => prune('old/'));
      await Promise.all([work(), upgrade.finally(() => (state.running = false))]);
      expect(await outcomeOf(guard().fenced(lease(5, { domain: 'old/1' }), () => undefined))).toEqual({
        status: 'stale',
        fence: 6n,
      });
      expect([await states(owner, UPDATE, MAINTENANCE, UPDATE), await findings()]).toEqual(['FT002 ok ok', []]);
    });

    it('finds the triggers of a renamed table, and lets a new table take its name', async () => {
      await store.migrate('app', [BY_DOMAIN]);
      asOwner('rename table account to former; create table account like former');
      await store.migrate('app', [BY_DOMAIN, { ...BY_DOMAIN, table: 'former' }]);
      expect(asOwner('select count(*) from fencing_protected')).toBe('6\n');
      asOwner(asOwner("call fencing_unprotect_sql('former')"));
      expect(await states(owner, 'delete from former', INSERT)).toBe('ok FT002');
    });

    it('is told of a renamed column, and repairs the triggers', async () => {
      await store.migrate('app', [BY_COLUMN]);
      asOwner('alter table account rename column domain to tenant');
      await expect(app.query(UPDATE)).rejects.toThrow(/Unknown column 'domain'/);
      expect(await findings()).toEqual(['column-missing']);
      await store.migrate('app', [{ ...BY_COLUMN, value: 'tenant' }]);
      expect([await tried(UPDATE, advance(5), UPDATE), await findings()]).toEqual(['FT002 ok ok', []]);
    });

    it('protects only the named columns, and the domain column', async () => {
      await store.migrate('app', [{ ...BY_COLUMN, columns: ['name', 'rate'] }]);
      expect(await tried(UPDATE, "update account set name = 'a'", `${DELETE} where id = 9`)).toBe('ok ok ok');
      for (const change of ["name = 'A'", "name = 'a '", 'name = null', 'rate = 1.000001', 'domain = upper(domain)'])
        expect(await tried(`update account set ${change}`), change).toBe('FT002');
      expect(await tried(INSERT, DELETE, advance(5), "update account set name = 'b'")).toBe('FT002 FT002 ok ok');
    });

    it('protects only the named operations, and a change of the domain', async () => {
      await store.migrate('app', [{ ...BY_COLUMN, operations: ['delete'] }]);
      expect(await tried(INSERT, UPDATE, DELETE, "update account set domain = 'b'")).toBe('ok ok FT002 FT002');
      await store.migrate('app', [{ ...BY_DOMAIN, operations: ['insert'] }]);
      expect([await tried(INSERT, UPDATE, DELETE), await findings()]).toEqual(['FT002 ok ok', []]);
    });

    it('cannot protect a table whose writes would escape its triggers', async () => {
      asOwner(`create table p (id int primary key); create table log (id int) engine = MyISAM;
        alter table account add foreign key (parent) references p (id) on delete set null`);
      const protect = (...more: object[]) =>
        store.migrate(
          'app',
          more.map((each) => ({ ...BY_DOMAIN, ...each })),
        );
      await expect(protect({ table: 'log' })).rejects.toThrow('log cannot be protected: its engine MyISAM');
      await expect(protect({ columns: ['parent'] })).rejects.toThrow('a cascade from p fires no trigger');
      await protect({ columns: ['qty'] });
      expect(await findings()).toEqual([]);
      await protect({ columns: ['parent'] }, { table: 'p' });
      expect(await findings()).toEqual(['cascade-unprotected']);
    });

    it('is told what is wrong with a protection', async () => {
      await store.migrate();
      for (const [wrong, message] of [
        [{ table: 'typo' }, 'typo cannot be protected: this database has no such table'],
        [{ domain: null }, 'either a domain or'],
        [{ domain: 'a b' }, 'valid Fencepost domain'],
        [{ columns: ['typo'] }, 'account has no column typo'],
        [{ columns: [] }, 'one or more columns'],
        [{ operations: [] }, 'one or more of insert'],
        [{ operations: ['update', 'truncate'] }, 'one or more of insert'],
        [{ operations: ['delete'], columns: ['qty'] }, 'need update'],
      ] as const) {
        const tables = JSON.stringify([{ table: 'account', domain: D, columns: null, ...wrong }]);
        await expect(owner.query('call fencing_protect_all_sql(?)', [tables])).rejects.toThrow(message);
      }
    });

    it('writes without a lease on a connection, which the application cannot', async () => {
      for (const each of [owner, app]) await each.query(MAINTENANCE);
      await store.migrate('app', [BY_COLUMN]);
      await expect(app.query(UPDATE)).rejects.toThrow('only the owner owner@% can use maintenance');
      expect(await tried(advance(5), UPDATE)).toBe('ok ok');
      expect(await states(owner, DELETE, INSERT, UPDATE, 'set @fencing_maintenance = null', UPDATE)).toBe(
        'ok ok ok ok FT002',
      );
      const enter = `call fencing_enter(60000, null, '[{"domain": "other", "token": "5"}]')`;
      expect(await states(owner, MAINTENANCE, enter, UPDATE, 'call fencing_leave(false)', UPDATE)).toBe(
        'ok ok FT002 ok ok',
      );
    });

    it('writes without a lease until the transaction ends', async () => {
      await store.migrate('app', [BY_COLUMN]);
      const maintain = 'call fencing_maintain()';
      expect(await states(owner, maintain, UPDATE)).toBe('FT006 FT002');
      for (const [begin, end] of [
        ['begin', 'commit'],
        ['begin', 'create table t (i int)'],
        ['set autocommit = 0', 'rollback'],
      ] as const)
        expect(await states(owner, begin, maintain, UPDATE, UPDATE, end, UPDATE), end).toBe('ok ok ok ok ok FT002');
    });

    describe('with old fences', () => {
      beforeEach(async () => {
        await store.migrate('app');
        asOwner(`insert into fencing_fence (domain, token, issuer, raised_at) values ('${D}', 5, 'prod', '2020-01-01'),
          ('orders/us', 7, 'fencepost:prod', now()), ('orders0', 9, 'other', '2020-01-01')`);
      });

      it('prunes by prefix and age, and leaves a floor that every entry point obeys', async () => {
        expect(await prune('order_')).toEqual({ pruned: 0, floor: undefined });
        expect(await prune('orders/', 3_600_000)).toEqual({ pruned: 1, floor: 6n });
        expect(await prune('f')).toEqual({ pruned: 0, floor: undefined });
        expect(asOwner('select domain, token_after, note from fencing_history')).toBe('floor of orders/\t6\told\n');
        expect(await tried(advance(5), advance(6, D, 'dev'), advance(2 ** 52), advance(6), advance(1, 'a'))).toBe(
          'FT001 FT003 FT005 ok ok',
        );
        await expect(guard().fenced(lease(5), () => 1)).rejects.toThrow(/stale/);
        expect(await outcomeOf(guard().fenced(lease(5), () => undefined))).toEqual({ status: 'stale', fence: 6n });
        expect(await guard().fenced(lease(6, { domain: 'orders/new' }), () => 1)).toBe(1);
      });

      it('prunes under a transaction with an older snapshot, and skips a fence in use', async () => {
        await prune('none');
        await states(app, 'begin', 'select * from account');
        await guard().fenced(lease(7, { domain: 'orders/us' }), async () => {
          expect(await prune()).toEqual({ pruned: 1, floor: 6n });
        });
        expect(await states(app, advance(4))).toBe('FT001');
      });

      it.each(['none', 'orders/'])(
        'cannot prune once a raise has read the floors, after a prune of %s',
        async (prefix) => {
          await prune(prefix, 2 ** 50);
          await states(app, 'set transaction isolation level read committed', 'begin', advance(8, 'orders/new'));
          await expect(owner.query("call fencing_prune('orders/', 0, 'old', null)")).rejects.toMatchObject({
            errno: 1205,
          });
        },
      );

      it('lets the first uses of two domains overlap beside a floor', async () => {
        await prune();
        expect(await states(owner, 'begin', advance(8, 'orders/1'))).toBe('ok ok');
        expect(await tried(advance(8, 'orders/2'), advance(8, 'a'))).toBe('ok ok');
      });

      it('cannot prune several issuers, or without the trigger, and the application never can', async () => {
        await expect(prune('orders')).rejects.toThrow(/several issuers/);
        await expect(prune('x'.repeat(247))).rejects.toThrow(/1 to 246 bytes/);
        await prune();
        const call = "call fencing_prune('orders0', 0, 'old', null)";
        for (const name of ['prune', 'begin_batch']) asOwner(`grant execute on procedure fencing_${name} to app`);
        expect(await states(app, call)).toBe('42000');
        asOwner('drop trigger fencepost_floors');
        expect([await states(owner, call), await findings()]).toEqual(['55000', ['floor-unchecked']]);
        expect([await prune(), await findings()]).toEqual([{ pruned: 0, floor: 8n }, []]);
      });

      it('changes the issuer of a prefix under a shorter floor, and works in batches', async () => {
        await prune();
        asOwner(
          `insert into fencing_fence (domain, token, issuer) select concat('orders/é/', seq), seq, 'prod' from ${series(1, 2_100)}`,
        );
        const request = { prefix: 'orders/é/', issuer: 'fencepost:new', note: 'moved' };
        expect([await store.allowIssuer(request), await store.allowIssuer(request)]).toEqual([2_101, 0]);
        const unused = 'orders/é/unused';
        expect(await tried(advance(8, unused), advance(7, unused, 'new'), advance(8, unused, 'new'), advance(8))).toBe(
          'FT003 FT001 ok ok',
        );
        expect(await prune('orders/é/')).toEqual({ pruned: 2_100, floor: 2_101n });
      });
    });
  });
});
