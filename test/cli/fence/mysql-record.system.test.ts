/** Tests that a MariaDB or MySQL database keeps track of its protected tables through DDL, dumps and mixed releases. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import { MIGRATION } from '../../guard/mysql/database.js';
import { oldSchema } from '../../guard/mysql/old-schemas.js';
import { MARIADB_AND_MYSQL, MariadbServer } from '../../support/third-party/mariadb.js';
import { FULL_TAG } from '../../support/gate.js';
import { doctor, fence } from './support.js';
import { describeEach } from '../../support/matrix.js';

const NARROW = '--protect-column stock=domain --only-operations stock=insert,update --only-columns stock=qty';
const NARROW_JSON = { table: 'stock', domain_column: 'domain', operations: ['insert', 'update'], columns: ['qty'] };
const STOCK = 'create table stock (domain varchar(9), qty int)';

describeEach(MARIADB_AND_MYSQL)('on $name', (kind) => {
  describe.skipIf(kind.program === undefined)('the protected tables', () => {
    let server: MariadbServer;
    const at = (user = 'root') => `mysql://${user}@127.0.0.1:${server.connection.port}/app`;
    const runReturned = (call: string) => server.apply(server.apply(`call ${call}`));
    const triggers = (columns = 'action_timing, event_manipulation, action_statement') =>
      server.apply(
        `select ${columns} from information_schema.triggers where trigger_schema = 'app' order by ${columns}`,
      );
    async function migrate(flags = '', user = 'root'): Promise<void> {
      expect(await fence(`migrate --at ${at(user)} ${flags}`.trim())).toMatchObject({ code: 0, err: '' });
    }
    async function findings(): Promise<string[]> {
      const { faults, notes } = await doctor(at());
      const all = [...faults.map((each) => `fault ${each}`), ...notes.map((each) => `note ${each}`)];
      return all.filter((each) => /^\w+ (?:trigger|table|column|replace|version|procedure)-/.test(each));
    }
    /** The last version without the record. */
    async function applyVersion5(context: TestContext, user = 'root'): Promise<void> {
      server.apply(await oldSchema(5, context), 'app', [server.client, `--user=${user}`]);
      runReturned(`fencing_protect_all_sql('${JSON.stringify([NARROW_JSON])}')`);
    }

    beforeAll(async () => {
      server = await MariadbServer.start(kind, [
        'log-bin=binlog',
        'server-id=1',
        'sync-binlog=0',
        'innodb-flush-log-at-trx-commit=2',
      ]);
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());
    beforeEach(() => {
      server.apply(`drop database app; create database app; use app; ${STOCK}; insert into stock values ('a', 1)`);
    });

    it.each([
      ['create table copy like stock; rename table stock to former, copy to stock', NARROW],
      [`drop table stock; ${STOCK}`, '--protect stock=a'],
    ])('are named with their repair after: %s', async (change, flags) => {
      await migrate(flags);
      server.apply(change + ';' + MIGRATION);
      await migrate();
      expect(await findings()).toEqual(['fault trigger-missing stock']);
      expect((await fence(`doctor --json --at ${at()}`)).out).toContain(`fencepost fence migrate ${flags}"`);
      await migrate(flags);
      expect(await findings()).toEqual([]);
    });

    it('are named after the loss of any one trigger', async () => {
      await migrate(NARROW);
      const names = triggers('trigger_name').trim().split('\n');
      expect(names).toHaveLength(5);
      for (const name of names) {
        server.apply(`drop trigger ${name}`);
        expect(await findings(), name).toEqual(['fault trigger-missing stock']);
        await migrate(NARROW);
      }
    });

    it('leave a note after a rename or a drop, until they are unprotected', async () => {
      await migrate(NARROW);
      server.apply('rename table stock to parts');
      expect(await findings()).toEqual(['note table-missing stock']);
      await migrate();
      runReturned("fencing_unprotect_sql('stock')");
      server.apply('drop table parts');
      expect(await findings()).toEqual(['note table-missing parts']);
    });

    it('are named if REPLACE or a new error handler gets past them', async () => {
      await migrate('--protect-column stock=domain --only-operations stock=update');
      await server.pool().query(`create function move() returns int deterministic begin
        declare exit handler for sqlexception return 0; update stock set domain = 'b'; return 1; end`);
      expect(await findings()).toEqual(['fault trigger-outdated stock', 'note replace-unprotected stock']);
      await migrate();
      expect(await findings()).toEqual(['note replace-unprotected stock']);
    });

    it('return from a dump with their rows, triggers and record', async () => {
      await migrate(NARROW);
      const program = kind.product === 'MySQL' ? `${server.client}dump` : 'mariadb-dump';
      const flags = [
        '--no-defaults',
        '--host=127.0.0.1',
        `--port=${server.connection.port}`,
        '--user=root',
        '--routines',
      ];
      const dump = execFileSync(program, [...flags, 'app'], { encoding: 'utf8' });
      server.apply(`drop database app; create database app; use app;\n${dump}`);
      expect([server.apply('select * from stock'), await findings()]).toEqual(['a\t1\n', []]);
      expect(server.apply('call fencing_upgrade_tables_sql()')).toBe('');
      expect(() => server.apply('update stock set qty = 2')).toThrow(/FT002/);
    });

    it('are adopted from version 5, and upgraded without being named', async (context) => {
      await applyVersion5(context);
      server.apply(MIGRATION);
      expect(server.apply('select relation from fencing_protection')).toBe('stock\n');
      expect(await findings()).toEqual(['note trigger-outdated stock']);
      await migrate();
      expect(await findings()).toEqual([]);
      expect(server.apply(`call fencing_protect_all_sql('${JSON.stringify([NARROW_JSON])}')`)).toBe('');
    });

    it('are upgraded from version 6, whose procedures then store no fence on a read-only server', async (context) => {
      server.apply(await oldSchema(6, context));
      runReturned("fencing_protect_sql('stock', 'a')");
      const notes = async () => (await doctor(at())).notes.filter((each) => /^(trigger|read-only)-/.test(each));
      server.apply(MIGRATION);
      // MariaDB has replaced the procedures.
      const outdated = ['read-only-unchecked root@localhost', 'trigger-outdated stock'];
      expect(await notes()).toEqual(kind.product === 'MySQL' ? outdated : ['trigger-outdated stock']);
      await migrate();
      expect(await notes()).toEqual([]);
      const raise = "set global read_only = on; begin; call fencing_advance('a', 5, null, null); commit";
      context.onTestFinished(() => void server.apply('set global read_only = off'));
      expect(() => server.apply(raise)).toThrow(/1290/);
    });

    it.for(['a renamed column', 'an interrupted change', 'a missing privilege'])(
      'keep their old triggers if %s prevents the upgrade',
      { tags: [FULL_TAG] },
      async (obstacle, context) => {
        const user = obstacle === 'a missing privilege' ? 'owner' : 'root';
        server.apply('create user if not exists owner; grant all on app.* to owner');
        await applyVersion5(context, user);
        if (obstacle === 'a renamed column') server.apply('alter table stock rename column qty to amount');
        if (obstacle === 'an interrupted change')
          server.apply(server.apply("call fencing_protect_sql('stock', 'b')").replaceAll(/^drop trigger.*/gm, ''));
        const before = triggers();
        await migrate('', user);
        expect(triggers()).toBe(before);
        expect(await findings()).toContain('note trigger-outdated stock');
      },
    );

    it('are named and repaired if the SQL files of version 5 bring its triggers back', async (context) => {
      await migrate(NARROW);
      const before = triggers();
      await applyVersion5(context);
      const reported = (await findings()).includes('fault version-behind fencing_plan_triggers');
      expect(reported).toBe(triggers() !== before);
      await migrate();
      expect([triggers(), await findings()]).toEqual([before, []]);
    });

    it('are printed with the settings that a migration replaces', async () => {
      const replaced = async (flags: string) =>
        /^replaced +(.*)$/m.exec((await fence(`migrate --at ${at()} ${flags}`)).out)?.[1];
      const narrow = '--protect stock=a --only-columns stock=qty --only-operations stock=update,delete';
      expect([await replaced(narrow), await replaced(narrow), await replaced('--protect stock=a')]).toEqual([
        undefined,
        undefined,
        'stock, by the domain a; only the operations update, delete; only the columns qty',
      ]);
    });

    it('keep the planner and the triggers of a newer schema that serves this version', async () => {
      await migrate();
      server.apply(`update fencing_settings set version = 9, schema_version = 10; drop procedure fencing_plan_table;
        create procedure fencing_plan_table(a text, b text, c text, d int, e text, f int, out plan text) set plan =
          json_array('create trigger if not exists newer before insert on stock for each row do 8')`);
      server.apply(MIGRATION);
      await migrate('--protect stock=a');
      expect(triggers('action_statement')).toBe('do 8\n');
      expect(server.apply('select version, schema_version from fencing_settings')).toBe('9\t10\n');
      expect(await findings()).toEqual(['note version-ahead fencing_settings']);
    });
  });
});
