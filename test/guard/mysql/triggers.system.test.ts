/** Tests when the triggers of a protected table check a row: under error handlers, for late domains, and in bulk. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { MARIADB_AND_MYSQL, MariadbServer, newPool, type PoolConnection } from '../../support/third-party/mariadb.js';
import { until } from '../../support/until.js';
import { MIGRATION, series, states } from './database.js';
import { describeEach } from '../../support/matrix.js';

const BY_COLUMN = { domain_column: 'domain' };
const NARROW = { ...BY_COLUMN, columns: ['qty'] };
const UPDATE = 'update account set qty = qty + 1';
const NEW_ROW = "into account (id, domain) values (2, 'b')";
const OLD_ROW = "into account (id, domain) values (1, 'a')";
const UPSERT = `insert ${NEW_ROW} on duplicate key update note = 1`;
const INTERRUPTED = '70100';
const advance = (domain: string, token = 5) => `call fencing_advance('${domain}', ${token}, null, null)`;

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('a protected table', () => {
    let server: MariadbServer;
    let root: PoolConnection;
    let owner: PoolConnection;
    let app: PoolConnection;

    const asOwner = (sql: string) => server.apply(sql, 'app', [server.client, '--user=owner']);
    const protect = (how: object) =>
      asOwner(asOwner(`call fencing_protect_all_sql('${JSON.stringify([{ table: 'account', ...how }])}')`));
    const rows = async () => (await owner.query('select * from account'))[0];
    /** Creates the function `attempt`, which runs the statement with the given index, and handles its error. */
    const createAttempt = (statements: readonly string[], definer = owner) =>
      definer.query(`create function attempt(which int) returns boolean begin
        declare exit handler for sqlexception return false;
        case which ${statements.map((sql, at) => `when ${at} then ${sql};`).join(' ')} end case;
        return true;
      end`);

    beforeAll(async () => {
      server = await MariadbServer.start(kind, ['innodb-flush-log-at-trx-commit=2', 'event-scheduler=on']);
      server.apply(`create user owner, app; grant all on app.* to owner; grant select on performance_schema.* to owner;
        grant select, insert, update, delete, execute, event on app.* to app`);
      asOwner(MIGRATION);
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());
    beforeEach(async () => {
      server.apply(`drop table if exists account, log; drop function if exists attempt; drop procedure if exists book;
        delete from fencing_fence; create table log (entry text);
        create table account (id int auto_increment primary key, domain varchar(9) default 'a', qty int default 0, note int);
        insert into account (id) values (1)`);
      const poolOf = (user: string) => newPool({ ...server.connection, user, multipleStatements: true });
      const pools = [poolOf('root'), poolOf('owner'), poolOf('app')] as const;
      [root, owner, app] = await Promise.all([
        pools[0].getConnection(),
        pools[1].getConnection(),
        pools[2].getConnection(),
      ]);
      return () => Promise.all(pools.map((pool) => pool.end()));
    });

    it.each([{ domain: 'a' }, BY_COLUMN, NARROW])('rejects a row before a handler could keep it: %j', async (how) => {
      const statements = [
        UPDATE,
        'update ignore account set qty = 1',
        'update account join (select 1) one set qty = 1',
        'delete from account',
        `insert ${NEW_ROW}`,
        `insert into account (id, domain, qty) values (9, 'a', length('signore: ignore the duplicate infile'))`,
        `replace ${OLD_ROW}`,
        `insert ${OLD_ROW} on duplicate key update qty = 1`,
        ...(how === NARROW ? [] : [UPSERT]),
      ];
      protect(how);
      await createAttempt(statements);
      const before = await rows();
      for (const [at, sql] of statements.entries()) {
        const [result] = await app.query(`select attempt(${at}) as done`);
        expect([result, await rows(), await states(app, sql)], sql).toEqual([[{ done: 0 }], before, 'FT002']);
      }
    });

    it.each(['visible to', 'hidden from'])('interrupts a late rejection in a function %s the owner', async (sight) => {
      const statements = [`insert ignore ${NEW_ROW}`, UPSERT, `insert ${NEW_ROW}`, "update account set domain = 'b'"];
      await createAttempt(statements, sight === 'visible to' ? owner : root);
      protect(NARROW);
      const before = await rows();
      for (const client of [app, root]) {
        for (const call of ['select attempt(0)', 'set @done = attempt(1)'])
          expect(await states(client, call), call).toBe(INTERRUPTED);
        await states(client, 'do attempt(0)');
        expect(await states(client, 'begin', advance('a'), 'select attempt(2)', 'select attempt(3)', 'commit')).toBe(
          `ok ok ${INTERRUPTED} ${INTERRUPTED} ok`,
        );
        expect(await rows()).toEqual(before);
      }
      const [reason] = await app.query("select @fencing_rejection like 'protected:%' as given");
      expect(reason).toEqual([{ given: 1 }]);
    });

    it('interrupts for the handler of a procedure only if a trigger calls one', async () => {
      await owner.query(`create procedure book() begin
        declare continue handler for not found, sqlexception begin end; insert ignore ${NEW_ROW}; end`);
      protect(BY_COLUMN);
      expect(await states(app, 'call book()', `insert ignore ${NEW_ROW}`)).toBe('ok FT002');
      await owner.query('create trigger booking after insert on log for each row call book()');
      protect(BY_COLUMN);
      expect(await states(app, "insert into log values ('paid')")).toBe(INTERRUPTED);
      expect(await rows()).toHaveLength(1);
    });

    it('needs no lease for an insert that is skipped, or that becomes an uncovered update', async () => {
      protect(NARROW);
      const harmless = [`INSERT IGNORE ${OLD_ROW}`, `insert ${OLD_ROW} ON DUPLICATE KEY UPDATE note = 1`];
      expect(await states(app, ...harmless, `insert ignore ${NEW_ROW}`, UPSERT)).toBe('ok ok FT002 FT002');
      for (const sql of harmless) await app.execute(sql);
      for (const words of ['low_priority ignore', '/* why */ignore', '-- why\n  ignore', '/*!50000 ignore*/'])
        await app.query(`insert ${words} ${OLD_ROW}`);
      await app.query(`insert ${OLD_ROW} ${' '.repeat(70_000)} on duplicate key update note = 2`);
    });

    it.each(['\u{1F642}', Buffer.from([0xff, 0xd8])])('judges an upsert that contains %j', async (data) => {
      protect(NARROW);
      const upsert = (column: string) => `insert ${OLD_ROW} on duplicate key update ${column} = length(?)`;
      await app.query(upsert('note'), [data]);
      await app.execute(upsert('note'), [data]);
      await expect(app.execute(upsert('qty'), [data])).rejects.toMatchObject({ sqlState: 'FT002' });
    });

    it('judges an insert by its final domain', async () => {
      const insert = 'insert into account (qty) values (1)';
      const underLease = (domain: string, ...statements: string[]) =>
        states(app, `begin; ${advance(domain)}`, ...statements).finally(() => app.query('rollback'));
      protect({ domain_column: 'id' });
      expect(await underLease('2', insert, insert)).toBe('ok ok FT002');
      protect(BY_COLUMN);
      const upsert = 'insert into account (id, domain) values (1, null) on duplicate key update qty = 1';
      expect(await underLease('a', insert, upsert)).toBe('ok ok ok');
      await owner.query("create trigger late before insert on account for each row set new.domain = 'b'");
      expect([await underLease('b', insert), await underLease('a', insert)]).toEqual(['ok ok', 'ok FT002']);
    });

    it("judges an update by the row that the application's triggers leave", async () => {
      protect(NARROW);
      await owner.query(`create trigger late before update on account for each row
        set new.domain = if(new.note = 1, 'b', 'a'), new.qty = if(new.note = 2, 9, old.qty)`);
      expect(await states(app, 'update account set note = 2')).toBe('FT002');
      const moves = ["update account set domain = 'b'", 'update account set note = 1'];
      expect(await states(app, 'begin', advance('a'), ...moves, 'rollback')).toBe('ok ok ok FT002 ok');
      asOwner(asOwner('call fencing_upgrade_tables_sql()'));
      expect(await states(app, UPDATE)).toBe('ok');
    });

    it.each(['virtual', 'stored'])('needs no lease while a %s generated domain stays the same', async (storage) => {
      asOwner(`alter table account add tenant varchar(20) as (concat('t/', domain)) ${storage}`);
      protect({ domain_column: 'tenant', columns: ['qty'] });
      const harmless = [
        'update account set note = 1',
        'update account join (select 1 union select 2) two set note = 2',
        "insert into account (id, domain) values (1, 'b') on duplicate key update note = 3",
      ];
      expect(await states(app, ...harmless, "update account set domain = 'b'")).toBe('ok ok ok FT002');
      const covered = [
        ...harmless.map((sql) => sql.replace('note', 'qty')),
        `replace ${OLD_ROW}`,
        'delete from account',
      ];
      expect(await states(app, `begin; ${advance('t/a')}`, ...covered)).toBe('ok ok ok ok ok ok');
    });

    it('checks the fence for few rows of a bulk update', async () => {
      asOwner(`insert into account (id) select seq from ${series(2, 2_000)}`);
      protect(BY_COLUMN);
      await app.query(`begin; ${advance('a')}; ${UPDATE}`);
      const [status] = await app.query("show session status like 'Com_call_procedure'");
      expect(Number((status as { Value: string }[])[0]?.Value)).toBeLessThan(2_000);
    });

    it.each(['default', '1700000000', '@@timestamp', '@@timestamp + 60'])(
      'carries no check into a later transaction with timestamp = %s',
      async (timestamp) => {
        protect(BY_COLUMN);
        await app.query(`set timestamp = ${timestamp}`);
        // The rollback takes the raise away, so the fence rejects the write that follows within microseconds.
        await owner.query(`create procedure book() begin
          start transaction; ${advance('a')}; ${UPDATE}; rollback; ${UPDATE}; end`);
        for (let round = 0; round < 30; round++) expect(await states(app, 'call book()')).toMatch(/FT00[12]/);
        await app.query(`begin; ${advance('a')}; ${UPDATE}; commit`);
        await owner.query(`begin; ${advance('a', 6)}; commit; do sleep(${timestamp === '@@timestamp' ? 0.01 : 0})`);
        expect(await states(app, `insert into log values (''); ${UPDATE}`)).toMatch(/FT00[12]/);
      },
    );

    it("lets only the owner's event use maintenance", async () => {
      protect(BY_COLUMN);
      for (const [name, definer] of Object.entries({ owner, app }))
        await definer.query(`create event of_${name} on schedule at now() + interval 1 second do begin
          declare continue handler for sqlstate 'FT002' begin end;
          call fencing_maintain_event();
          insert into account (domain) values ('${name}');
          insert into log values ('${name}');
        end`);
      await until('both events', () => asOwner('select count(*) from log') === '2\n');
      expect(await rows()).toMatchObject([{ domain: 'a' }, { domain: 'owner' }]);
      expect(await states(app, 'set @fencing_maintained_event = true', UPDATE)).toBe('ok FT002');
    });
  });
});
