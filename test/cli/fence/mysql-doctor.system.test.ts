/** Tests that `fencepost fence doctor` on MariaDB and MySQL reports each problem only while it exists. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { FencedDatabase, MIGRATIONS } from '../../guard/mysql/database.js';
import { MARIADB_AND_MYSQL, type MariadbKind, MariadbServer } from '../../support/third-party/mariadb.js';
import { until } from '../../support/until.js';
import { doctor, fence } from './support.js';
import { describeEach } from '../../support/matrix.js';

/** Stands for the statements that protect `stock`. */
const PROTECT = 'protect stock';
/** The settings of a correctly configured server. */
const SETTINGS = [
  'log-bin=binlog',
  'server-id=1',
  'binlog-format=ROW',
  'sync-binlog=1',
  'innodb-flush-log-at-trx-commit=1',
];

const INSTRUMENT = 'update performance_schema.setup_instruments set enabled =';

/** What the two servers spell differently. `trigger` is the prefix of the trigger names, with a hash of `stock`. */
const DIALECTS = {
  MariaDB: {
    trigger: 'fencing_908880209a64ea539ae8dc5fdb7e0a91',
    setDefiner: 'set user',
    roleHost: '',
    durableFlush: 3,
    source: 'master',
  },
  MySQL: {
    trigger: 'fencing_08c4242b5f585628bb8cef8ede40e989',
    setDefiner: 'set_any_definer',
    roleHost: '%',
    durableFlush: 1,
    source: 'source',
  },
};

type Fault = readonly [make: string[], repair: string[], found: string[]];

const MYSQL_FAULTS: readonly Fault[] = [
  [
    [`${INSTRUMENT} 'NO' where name = 'transaction'`],
    [`${INSTRUMENT} 'YES' where name = 'transaction'`],
    ['transactions-unknown performance_schema'],
  ],
];

/** The statements that cause a problem, those that fix it, and the findings in between as `code subject`. */
const faultsOf = ({
  trigger,
  setDefiner,
  roleHost,
  durableFlush,
}: (typeof DIALECTS)[MariadbKind['product']]): readonly Fault[] => [
  [[`drop trigger ${trigger}_insert`], [PROTECT], ['trigger-missing stock']],
  [[`drop trigger ${trigger}_update`, `drop trigger ${trigger}_delete`], [PROTECT], ['trigger-missing stock']],
  [['alter table stock engine = MyISAM'], ['alter table stock engine = InnoDB'], ['other-engine stock']],
  [
    ['alter table fencing_history engine = MyISAM'],
    ['alter table fencing_history engine = InnoDB'],
    ['other-engine fencing_history'],
  ],
  [
    [
      'create table parent (id int primary key)',
      'alter table stock add parent int, add constraint fk foreign key (parent) references parent (id) on delete cascade',
    ],
    ['alter table stock drop foreign key fk', 'drop table parent'],
    ['cascade-unprotected stock'],
  ],
  [
    [
      'create table parent (id int primary key)',
      'alter table stock add parent int, add constraint fk foreign key (parent) references parent (id) on update set null',
    ],
    ['alter table stock drop foreign key fk', 'drop table parent'],
    ['cascade-unprotected stock'],
  ],
  [['grant super on *.* to app'], ['revoke super on *.* from app'], ["account-superuser 'app'@'%'"]],
  [[`grant ${setDefiner} on *.* to app`], [`revoke ${setDefiner} on *.* from app`], ["account-superuser 'app'@'%'"]],
  [['grant all on *.* to app'], ['revoke all, grant option from app'], ["account-superuser 'app'@'%'"]],
  [
    ['grant all on app.* to app'],
    ['revoke all on app.* from app'],
    ["account-trigger 'app'@'%'", "account-truncate 'app'@'%'", "account-writes-fences 'app'@'%'"],
  ],
  [
    ['grant all on app.* to app'],
    ['alter user app account lock'],
    ["account-trigger 'app'@'%'", "account-truncate 'app'@'%'", "account-writes-fences 'app'@'%'"],
  ],
  [['grant trigger on stock to app'], ['revoke trigger on stock from app'], ["account-trigger 'app'@'%'"]],
  [['grant drop on stock to app'], ['revoke drop on stock from app'], ["account-truncate 'app'@'%'"]],
  [
    ['grant insert, update on `a%`.* to app'],
    ['revoke insert, update on `a%`.* from app', 'grant insert, update on stock to app'],
    ["account-writes-fences 'app'@'%'"],
  ],
  [
    ['grant update (token) on fencing_fence to app'],
    ['revoke update (token) on fencing_fence from app'],
    ["account-writes-fences 'app'@'%'"],
  ],
  [
    ['create role keepers', 'grant delete on fencing_fence to keepers', 'grant keepers to app'],
    ['drop role keepers'],
    [`account-writes-fences 'keepers'@'${roleHost}'`],
  ],
  [
    ['create role wide', 'grant delete on *.* to wide', 'grant wide to app'],
    ['drop role wide'],
    [`account-writes-fences 'wide'@'${roleHost}'`],
  ],
  [
    ['set global innodb_flush_log_at_trx_commit = 2'],
    [`set global innodb_flush_log_at_trx_commit = ${durableFlush}`],
    ['not-durable innodb_flush_log_at_trx_commit'],
  ],
  [['set global sync_binlog = 0'], ['set global sync_binlog = 1'], ['not-durable sync_binlog']],
  [
    ["set global binlog_format = 'STATEMENT'"],
    ["set global binlog_format = 'ROW'"],
    ['statement-replication binlog_format'],
  ],
  [
    ["set global binlog_format = 'MIXED'"],
    ["set global binlog_format = 'ROW'"],
    ['statement-replication binlog_format'],
  ],
  [
    ['update fencing_settings set version = 0'],
    ['update fencing_settings set version = 5'],
    ['version-behind fencing_settings'],
  ],
  [
    ['update fencing_settings set version = 99'],
    ['update fencing_settings set version = 5'],
    ['version-ahead fencing_settings'],
  ],
  [
    ["insert into fencing_fence (domain, token) values ('orders/eu', 4611686018427387904)"],
    ["call fencing_reset('orders/eu', 5, 'mended', null, null)"],
    ['fence-beyond-floor orders/eu'],
  ],
];

describeEach(MARIADB_AND_MYSQL)('fence doctor on $name', (kind) => {
  describe.skipIf(kind.program === undefined)('findings', () => {
    let db: FencedDatabase;
    let at: string;
    const isMysql = kind.product === 'MySQL';
    const dialect = DIALECTS[kind.product];
    const all = async (statements: readonly string[]): Promise<void> => {
      for (const sql of statements)
        await (sql === PROTECT ? db.protect('fencing_protect', ['stock', 'orders/eu']) : db.pool.query(sql));
    };

    beforeAll(async () => {
      db = await FencedDatabase.start(kind, SETTINGS);
      at = `mysql://root@127.0.0.1:${db.server.connection.port}/app`;
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());

    beforeEach(async () => {
      await db.clear();
      await all(['drop user if exists app', 'create user app', 'grant select on app.* to app', PROTECT]);
      await db.pool.query('grant execute on procedure fencing_enter to app');
    });

    it('a correct server has no problems: the exit code is 0, and unavoidable risks are notes', async () => {
      const { code, faults, notes } = await doctor(at);
      expect({ code, faults }).toEqual({ code: 0, faults: [] });
      expect(notes).toContain("account-superuser 'root'@'localhost'");
      expect(notes.filter((each) => !each.startsWith('account-superuser '))).toEqual(['truncate-unprotected TRUNCATE']);
    });

    it.each([...faultsOf(dialect), ...(isMysql ? MYSQL_FAULTS : [])])('%j', async (make, repair, found) => {
      await all(make);
      expect(await doctor(at)).toMatchObject({ code: 1, faults: found });
      await all(repair);
      // The fix clears every finding, so the findings had no other cause.
      expect(await doctor(at)).toMatchObject({ code: 0, faults: [] });
    });

    it('reports the members of a role that is accepted, also of a mandatory one', async () => {
      const give = isMysql ? "set global mandatory_roles = '`wide`@`%`'" : 'grant wide to app';
      await all(['create role wide', 'grant delete on fencing_fence to wide', give]);
      const { code, out } = await fence(`doctor --at ${at} --accept account-writes-fences=wide@${dialect.roleHost}`);
      await all([...(isMysql ? ["set global mandatory_roles = ''"] : []), 'drop role wide']);
      expect([code, out]).toEqual([1, expect.stringMatching(/'app'@'%'.*has the role 'wide'/s)]);
    });

    it('reports the objects that an interrupted migration did not create', async () => {
      await all(['drop procedure fencing_leave', 'drop view fencing_fences']);
      expect(await doctor(at)).toMatchObject({
        code: 1,
        faults: ['procedure-missing fencing_fences', 'procedure-missing fencing_leave'],
        report: { fences: null },
      });
      await fence(`migrate --at ${at}`);
      expect(await doctor(at)).toMatchObject({ code: 0, faults: [] });
    });

    it('reports a missing table protection procedure only if table protection was installed', async () => {
      const [fences, protect] = MIGRATIONS;
      const optional = at.replace(/app$/, 'optional');
      db.server.apply(`create database optional;\nuse optional\n${fences}`);
      expect(await doctor(optional)).toMatchObject({ code: 0, faults: [] });
      db.server.apply(`use optional\n${protect}`);
      await all(['drop procedure optional.fencing_judge']);
      expect(await doctor(optional)).toMatchObject({ code: 1, faults: ['procedure-missing fencing_judge'] });
      await all(['drop database optional']);
    });

    it('with no protected table, another engine is only a note, and TRIGGER and DROP grants are ignored', async () => {
      await all(['create table log (id int) engine = MyISAM', 'grant trigger, drop on stock to app']);
      await db.protect('fencing_unprotect', ['stock']);
      const { code, notes } = await doctor(at);
      await db.pool.query('drop table log');
      expect(code).toBe(0);
      expect(notes.filter((each) => !each.startsWith('account-superuser '))).toEqual([
        'no-protected-tables database',
        'other-engine log',
      ]);
    });

    it('reports a replica at both ends until it is detached; semi-synchronous replication is only a note', async () => {
      await using replica = await MariadbServer.start(kind, [...SETTINGS, 'server-id=2', 'relay-log=relay']);
      const lower = replica.pool();
      const below = `mysql://root@127.0.0.1:${replica.connection.port}/app`;
      const { source } = dialect;
      const semiSync = `rpl_semi_sync_${source}_enabled`;
      await lower.query(
        `change ${isMysql ? 'replication ' : ''}${source} to ${source}_host = '127.0.0.1', ${source}_port = ${db.server.connection.port},
          ${source}_user = 'root', ${source}_connect_retry = 1`,
      );
      // Every test server creates this database itself.
      await lower.query('drop database app');
      await lower.query('start replica');
      const replicas = async () =>
        Number(await db.one("select count(*) from information_schema.processlist where command like 'Binlog Dump%'"));
      await until('the primary to know it', async () => (await replicas()) === 1);
      expect(await doctor(at)).toMatchObject({
        code: 1,
        faults: [`asynchronous-replication ${semiSync}`],
      });
      if (isMysql) await db.pool.query("install plugin rpl_semi_sync_source soname 'semisync_source.so'");
      await db.pool.query(`set global ${semiSync} = on`);
      const semi = await doctor(at);
      await db.pool.query(`set global ${semiSync} = off`);
      expect(semi).toMatchObject({ code: 0, faults: [] });
      expect(semi.notes).toContain(`semi-synchronous-replication ${semiSync}`);
      await db.pool.query('create table caught_up (id int)');
      await until('the replica to be up to date', async () => {
        const [rows] = await lower.query("show tables from app like 'caught_up'").catch(() => [[]]);
        return (rows as unknown[]).length === 1;
      });
      expect(await doctor(below)).toMatchObject({ code: 1, faults: ['standby server'] });
      await lower.query('stop replica');
      await lower.query('reset replica all');
      expect(await doctor(below)).toMatchObject({ code: 0, faults: [] });
      await until('the primary to forget it', async () => {
        await db.pool.query('insert into caught_up values (1)');
        return (await replicas()) === 0;
      });
      await db.pool.query('drop table caught_up');
      expect(await doctor(at)).toMatchObject({ code: 0, faults: [] });
    });
  });
});
