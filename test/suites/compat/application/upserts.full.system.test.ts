/** Upserts that need no lease meet two rare races in MariaDB. The seeded application sends too few to find them often. */
import { describe, expect, it } from 'vitest';
import { oldSchema } from '../../../guard/mysql/old-schemas.js';
import { MARIADB, MariadbServer, MYSQL } from '../../../support/third-party/mariadb.js';
import { CURRENT } from '../build.js';
import { migrate } from './application.js';

const TABLES = ['t1', 't2', 't3', 't4', 't5', 't6'];
const FLAGS = TABLES.flatMap((table) => ['--protect-column', `${table}=domain`, '--only-columns', `${table}=balance`]);
const PROTECTIONS = TABLES.map((table) => ({ table, domain_column: 'domain', columns: ['balance'] }));
const COLUMNS = 'id int primary key, domain varchar(20), balance int default 0, name text';
const UPGRADES = 8;
const UPSERTS_AFTERWARDS = 300;

describe.each([...MARIADB, MYSQL])('$name', (kind) => {
  // The triggers of version 5 are the last that call other procedures than today's.
  it.skipIf(!kind.program)(
    'fails no upsert during or after the upgrade from version 5',
    { timeout: 600_000 },
    async (context) => {
      const schema = await oldSchema(5, context);
      await using server = await MariadbServer.start(kind);
      server.apply('create user app');
      for (let round = 0; round < UPGRADES; round++) {
        const name = `shop${round}`;
        server.apply(`create database ${name}`);
        const tables = TABLES.map(
          (table) =>
            `create table ${table} (${COLUMNS}); insert into ${table} (id, domain) values (1, 'a'); grant all on ${table} to app;`,
        );
        server.apply([...tables, schema].join('\n'), name);
        server.apply(server.apply(`call fencing_protect_all_sql('${JSON.stringify(PROTECTIONS)}')`, name), name);
        const application = server.pool({ database: name, user: 'app' });
        const address = `mysql://root@127.0.0.1:${server.connection.port}/${name}`;

        const errors = new Set<string>();
        await using upgrade = migrate(CURRENT, { address }, FLAGS);
        const loops = TABLES.map(async (table) => {
          const upsert = `insert into ${table} (id, domain) values (1, 'a') on duplicate key update name = 'Ann'`;
          for (let left = UPSERTS_AFTERWARDS; left > 0; left -= upgrade.running ? 0 : 1)
            await application.query(upsert).catch((error: unknown) => errors.add(String(error)));
        });
        await Promise.all([upgrade.success(), ...loops]);
        expect([...errors]).toEqual([]);
      }
    },
  );
});
