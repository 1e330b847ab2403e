/** Tests that a deploy's unchanged setup command keeps passing on MariaDB and MySQL when Fencepost is upgraded. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { oldSchema, type OldVersion } from '../../guard/mysql/old-schemas.js';
import { FULL_TAG } from '../../support/gate.js';
import { describeEach } from '../../support/matrix.js';
import { MARIADB_AND_MYSQL, MariadbServer } from '../../support/third-party/mariadb.js';
import { doctor, fence } from './support.js';

const FLAGS = '--grant app --protect books=a --protect-column stock=domain --only-columns stock=qty';
const SETTINGS = [
  { table: 'books', domain: 'a' },
  { table: 'stock', domain_column: 'domain', columns: ['qty'] },
];

describeEach(MARIADB_AND_MYSQL)('on $name', (kind) => {
  describe.skipIf(kind.program === undefined)('the unchanged setup command', () => {
    let server: MariadbServer;
    const at = (user = 'owner') => `mysql://${user}@127.0.0.1:${server.connection.port}/app`;
    const asOwner = (sql: string) => server.apply(sql, 'app', [server.client, '--user=owner']);
    const migrate = (flags = FLAGS) => fence(`migrate ${flags} --at ${at()}`);
    const distrustOwner = () => server.apply('set global log_bin_trust_function_creators = 0');
    const outdated = async () => (await doctor(at('root'))).notes.filter((each) => each.startsWith('trigger-'));

    /** Expects success, and returns the lines about the tables that keep their triggers. */
    async function skippedByMigrate(): Promise<string[]> {
      const { code, out, err } = await migrate();
      expect({ code, err }).toEqual({ code: 0, err: '' });
      return out.match(/(?<=^not updated +)\S.*/gm) ?? [];
    }
    async function install(version: OldVersion, context: TestContext): Promise<void> {
      asOwner(await oldSchema(version, context));
      asOwner(asOwner(`call fencing_protect_all_sql('${JSON.stringify(SETTINGS)}')`));
    }
    function giveOwnerRole(privileges: string): void {
      server.apply(`create role administrator; grant ${privileges} on *.* to administrator; grant administrator to owner;
        set default role administrator ${kind.product === 'MySQL' ? 'to' : 'for'} owner`);
    }

    beforeAll(async () => {
      const settings = ['log-bin=binlog', 'server-id=1', 'sync-binlog=0', 'innodb-flush-log-at-trx-commit=2'];
      server = await MariadbServer.start(kind, settings);
      server.apply('create user app, owner; grant all on app.* to owner with grant option');
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());
    beforeEach(() => {
      server.apply(`drop database app; create database app; use app; drop role if exists administrator;
        create table books (id int); create table stock (domain varchar(9), qty int);
        set global log_bin_trust_function_creators = 1`);
    });

    it('writes only its grants to the binary log', async () => {
      await skippedByMigrate();
      server.apply('flush binary logs');
      const [log] = /binlog\.\d+(?=.*\n$)/.exec(server.apply('show binary logs')) ?? [];
      await skippedByMigrate();
      const events = server.apply(`show binlog events in '${String(log)}'`).split('\n');
      const statements = events.filter((event) => /\t(?:Query|Table_map)\t/.test(event));
      expect(statements).not.toEqual([]);
      expect(statements.filter((statement) => !/\bgrant (?:usage|execute|select) on/i.test(statement))).toEqual([]);
    });

    it.for([5, 6] as const)(
      'names the tables of version %i that the owner may no longer update',
      async (version, context) => {
        await install(version, context);
        distrustOwner();
        expect(await skippedByMigrate()).toEqual([
          expect.stringMatching(/^books: .*log_bin_trust_function_creators/),
          expect.stringMatching(/^stock: /),
        ]);
        expect(() => server.apply('insert into books values (1)')).toThrow(/FT002/);
        server.apply('set global log_bin_trust_function_creators = 1');
        expect([await skippedByMigrate(), await outdated()]).toEqual([[], []]);
      },
    );

    it('needs no trigger after 0.7.0, and undoes what the files of that release bring back', async (context) => {
      const behind = async () => (await doctor(at('root'))).faults.filter((each) => each.startsWith('version-'));
      await install(7, context);
      distrustOwner();
      expect([await skippedByMigrate(), await behind()]).toEqual([[], []]);
      await install(7, context);
      expect(await behind()).toContain('version-behind fencing_plan_triggers');
      expect([await skippedByMigrate(), await behind()]).toEqual([[], []]);
    });

    it('fails as before if it must change settings or restore a lost trigger, and cannot', async (context) => {
      await install(6, context);
      distrustOwner();
      const changes = ['books=b', 'books=a --only-operations books=insert,update', 'books=a --only-columns books=id'];
      for (const change of changes) expect((await migrate(`--protect ${change}`)).code, change).toBe(3);
      const afterInsert = `select trigger_name from information_schema.triggers where event_object_table = 'books'
        and action_timing = 'AFTER' and event_manipulation = 'INSERT'`;
      server.apply(`drop trigger ${server.apply(afterInsert)}`);
      expect((await migrate()).err).toContain('log_bin_trust_function_creators');
    });

    it('passes beside a long read', { tags: [FULL_TAG], timeout: 600_000 }, async (context) => {
      await install(6, context);
      const reader = await server.pool().getConnection();
      onTestFinished(async () => {
        await reader.query('rollback');
        reader.release();
      });
      await reader.query('start transaction');
      await reader.query('select * from books');
      expect(await skippedByMigrate()).toEqual([expect.stringContaining('open transactions')]);
      await reader.query('commit');
      expect([await skippedByMigrate(), await outdated()]).toEqual([[], []]);
    });

    it('updates the triggers for an owner who has SUPER through a role', async (context) => {
      await install(6, context);
      distrustOwner();
      giveOwnerRole('super, select');
      expect([await skippedByMigrate(), await outdated()]).toEqual([[], []]);
    });

    if (kind.product === 'MySQL')
      it('keeps fences off a read-only server if a role lets the owner write there', async (context) => {
        await install(6, context);
        giveOwnerRole('connection_admin');
        await skippedByMigrate();
        server.apply('set global read_only = on');
        onTestFinished(() => void server.apply('set global read_only = off'));
        expect(() => server.apply("begin; call fencing_advance('a', 5, null, null); commit")).toThrow(/1290/);
      });
  });
});
