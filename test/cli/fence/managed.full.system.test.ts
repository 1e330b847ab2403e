/**
 * Tests that `fence doctor` passes on imitations of managed services, with the flags that the manual lists for each. An
 * imitation has only the roles and settings that its comment cites, and none of the provider's own code.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { MariadbServer, MYSQL } from '../../support/third-party/mariadb.js';
import { NEWER_POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { doctor, fence } from './support.js';

const WITH_REPLICA = 'Any service with a read replica';

/** The provider keeps the `superuser` that `initdb` has created. The customer gets the role `owner`. */
const POSTGRES_SERVICES = [
  {
    // https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/Appendix.PostgreSQL.CommonDBATasks.Roles.rds_superuser.html
    name: 'Amazon RDS and Aurora',
    superuser: 'rdsadmin',
    owner: 'postgres',
    roles: `create role rds_replication; create role rds_password; create role rdsrepladmin noinherit replication;
      create role rds_superuser
        in role pg_read_all_data, pg_write_all_data, pg_monitor, pg_signal_backend, rds_replication, rds_password;
      create role postgres login createdb createrole in role rds_superuser`,
    fsync: 'on',
  },
  {
    // https://docs.cloud.google.com/sql/docs/postgres/users
    name: 'Cloud SQL',
    superuser: 'cloudsqladmin',
    owner: 'postgres',
    roles: `create role cloudsqlsuperuser login createdb createrole in role pg_monitor, pg_signal_backend;
      create role cloudsqlagent login createdb createrole in role cloudsqlsuperuser;
      create role cloudsqlimportexport login createdb createrole in role cloudsqlsuperuser;
      create role cloudsqlreplica login replication;
      create role postgres login createdb createrole in role cloudsqlsuperuser`,
    fsync: 'on',
  },
  {
    // https://github.com/supabase/postgres/blob/develop/migrations/db/init-scripts/00000000000000-initial-schema.sql
    name: 'Supabase',
    superuser: 'supabase_admin',
    owner: 'postgres',
    roles: `create role anon noinherit; create role authenticated noinherit; create role service_role noinherit bypassrls;
      create role authenticator login noinherit in role anon, authenticated, service_role;
      create role supabase_replication_admin login replication;
      create role supabase_read_only_user login bypassrls in role pg_read_all_data;
      create role postgres login createdb createrole replication bypassrls in role anon, authenticated, service_role;
      alter default privileges for role postgres in schema public grant all on tables to anon, authenticated, service_role;
      create publication supabase_realtime`,
    fsync: 'on',
  },
  {
    // https://neon.com/docs/manage/roles and https://neon.com/docs/reference/compatibility
    name: 'Neon',
    superuser: 'cloud_admin',
    owner: 'neondb_owner',
    roles: `create role neon_superuser createdb createrole replication bypassrls
        in role pg_read_all_data, pg_write_all_data, pg_monitor;
      create role neon_service login createdb createrole replication bypassrls in role neon_superuser;
      create role neondb_owner login createdb createrole replication bypassrls in role neon_superuser`,
    fsync: 'off',
  },
];

/** MySQL 8.4 has replaced `SET_USER_ID`, which both providers list for 8.0, by the last two privileges. */
const ADMINISTRATION = `alter, alter routine, create, create role, create routine, create temporary tables, create user,
  create view, delete, drop, drop role, event, execute, index, insert, lock tables, process, references, reload,
  replication client, replication slave, select, show databases, show view, trigger, update, application_password_admin,
  connection_admin, role_admin, show_routine, xa_recover_admin, set_any_definer, allow_nonexistent_definer`;

const MYSQL_SERVICES = [
  {
    // https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/AuroraMySQL.Compare-80-v3.html
    name: 'Amazon RDS and Aurora',
    owner: 'admin',
    role: 'rds_superuser_role',
    accounts: `create user rdsadmin@localhost; grant all on *.* to rdsadmin@localhost with grant option;
      create user rdsrepladmin; grant replication slave on *.* to rdsrepladmin`,
  },
  {
    // https://docs.cloud.google.com/sql/docs/mysql/users
    name: 'Cloud SQL',
    owner: 'owner',
    role: 'cloudsqlsuperuser',
    accounts: 'create user cloudsqlreplica; grant replication slave on *.* to cloudsqlreplica',
  },
];

/** Returns the flags in a service's row of the manual. */
function flagsFor(page: 'postgres' | 'mysql', service: string): string {
  const [name] = service.split(' and ');
  const row = new RegExp(`^\\| [^|]*${name}[^|]*\\| (?:None|\`(.*?)\`)`, 'm');
  const [, flags = ''] = row.exec(readFileSync(`docs/guards/${page}.md`, 'utf8')) ?? expect.unreachable(service);
  return flags;
}

/** Expects that `doctor` passes with the flags, and needs each of them. */
async function expectPass(at: string, flags: string): Promise<void> {
  const { code, report, faults } = await doctor(at, flags);
  expect(code, JSON.stringify(report)).toBe(0);
  expect(faults).toHaveLength(flags.split('--accept').length - 1);
}

async function problems(at: string, flags: string): Promise<string[]> {
  const { code, report } = await doctor(at, flags);
  expect(code).toBe(1);
  const open = report.findings.filter(({ weight, accepted }) => weight === 'fault' && accepted !== true);
  return open.map((each) => `${each.code} ${each.subject}`);
}

describe.skipIf(NEWER_POSTGRES.bin === undefined)(`on ${NEWER_POSTGRES.name}`, () => {
  it.each(POSTGRES_SERVICES)('doctor passes on $name, until a table loses its protection', async (service) => {
    const { name, superuser, owner, roles, fsync } = service;
    await using server = await PostgresServer.start(NEWER_POSTGRES, [`fsync=${fsync}`]);
    await using replica = await server.standby();
    await server.pool().query('create role provider login superuser');
    // A role cannot rename itself.
    await server.pool({ user: 'provider' }).query(`alter role postgres rename to ${superuser}`);
    const provider = server.pool({ user: superuser });
    await provider.query(`alter role provider nologin; ${roles}; alter database postgres owner to ${owner}`);
    const customer = server.pool({ user: owner });
    await customer.query('create role app login; create table stock (qty int); grant all on stock to app');
    const at = `postgres://${owner}@127.0.0.1:${server.connection.port}/postgres`;
    expect(await fence(`migrate --grant app --protect stock=a --at ${at}`)).toMatchObject({ code: 0, err: '' });

    const flags = flagsFor('postgres', name);
    const replicas = async () => (await provider.query('select from pg_stat_replication')).rowCount;
    await until('the replica', async () => (await replicas()) === 1);
    await expectPass(at, `${flags} ${flagsFor('postgres', WITH_REPLICA)}`);
    await replica[Symbol.asyncDispose]();
    await until('the end of the replica', async () => (await replicas()) === 0);
    await expectPass(at, flags);
    await customer.query('drop table stock; create table stock (qty int)');
    expect(await problems(at, flags)).toEqual(['trigger-missing public.stock']);
  });
});

describe.skipIf(MYSQL.program === undefined)(`on ${MYSQL.name}`, () => {
  it.each(MYSQL_SERVICES)('doctor passes on $name, until the application gets its role', async (service) => {
    const { name, owner, role, accounts } = service;
    const settings = ['log-bin=binlog', 'server-id=1', 'log-bin-trust-function-creators=1'];
    await using server = await MariadbServer.start(MYSQL, settings);
    server.apply(`${accounts}; create role ${role}; grant ${ADMINISTRATION} on *.* to ${role} with grant option;
      create user ${owner} default role ${role}`);
    const asOwner = (sql: string) => server.apply(sql, 'app', [server.client, `--user=${owner}`]);
    asOwner('create user app; create table stock (qty int); grant select, insert on stock to app');
    const at = `mysql://${owner}@127.0.0.1:${server.connection.port}/app`;
    expect(await fence(`migrate --grant app --protect stock=a --at ${at}`)).toMatchObject({ code: 0, err: '' });
    const flags = flagsFor('mysql', name);
    await expectPass(at, flags);

    await using replica = await MariadbServer.start(MYSQL, ['server-id=2']);
    replica.apply(`change replication source to source_host = '127.0.0.1', source_port = ${server.connection.port},
      source_user = 'root'; start replica io_thread`);
    await until('the replica', () => server.apply('show processlist').includes('Binlog Dump'));
    const withReplica = `${flags} ${flagsFor('mysql', WITH_REPLICA)}`;
    await expectPass(at, withReplica);

    asOwner(`create role team; grant ${role} to team; grant team to app`);
    expect(await problems(at, withReplica)).toEqual(["account-superuser 'app'@'%'"]);
    await expectPass(at, `${withReplica} --accept account-superuser='app'@'%'`);
  });
});
