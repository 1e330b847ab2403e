/** The steps of `migrate` on MySQL and MariaDB. The Python, Go and Java clients take the same ones. */
import { ResourceError } from '../../admin/resource-error.js';
import { migrationOf, replacedBy, sqlFilesOf } from '../../admin/schema.js';
import type { Migrated, Protection } from '../../admin/store.js';
import { literal } from '../../../guard/mysql/transaction.js';
import { BINARY_LOG_RULE, isContention, type MysqlConnection } from './connection.js';
import { grantCheckSql, grantSql } from './grant.js';
import { recordedProtection } from './protect-advice.js';
import { statementsOf } from './script.js';

/** The oldest version that this schema serves. Up to that one, the column `version` held the schema's own version. */
export const OLDEST_SERVED = 5;

/**
 * Finds procedures of an earlier version that today's files replace. On MariaDB, the files of that version bring some of
 * them back. MySQL never replaces the two that the guards call.
 */
export const REVERTED_PROCEDURES = `select routine_name as name from information_schema.routines
  where routine_schema = database() and (
    routine_comment in ('', 'planner') and routine_name in (
      /*M! 'fencing_try_advance', 'fencing_enter', */ 'fencing_plan_locks', 'fencing_write_trigger')
    or routine_comment in ('', 'planner', 'since version 6', 'since version 7')
      and routine_name in ('fencing_plan_triggers', 'fencing_plan_upgrade')
    or routine_comment = 'since version 8' and routine_name = 'fencing_plan_triggers')`;

const UNLOCK = 'unlock tables;\ndrop view if exists fencing_locked';

/** Returns the names of the tables, views and procedures that a file installs. */
export function objectsOf(sql: string): readonly string[] {
  const table = 'table if not exists ';
  const view = 'or replace (?:sql security invoker )?view ';
  // A procedure's name is on the next line.
  const procedure = '.* procedure .*\n';
  const createdName = new RegExp(`(?<=^create (?:${table}|${view}|${procedure}))\\w+`, 'gm');
  return sql.match(createdName) ?? [];
}

/**
 * Returns queries that each find a row if this version, or a newer one that serves it, is fully installed. `migrate` then
 * skips the files, because even `create procedure if not exists` waits for every transaction whose triggers have called
 * that procedure.
 */
export function installedQueries(): readonly string[] {
  const { version, sql } = migrationOf(sqlFilesOf('mysql'));
  const names = objectsOf(sql).map((name) => `'${name}'`);
  return [
    `select count(*) from (
  select routine_name as name from information_schema.routines where routine_schema = database()
  union all select table_name from information_schema.tables where table_schema = database()
) o where cast(o.name as binary) in (${names.join(', ')}) having count(*) = ${names.length}`,
    `select version from fencing_settings where version between ${OLDEST_SERVED} and ${version} and schema_version >= ${version}`,
    `select count(*) from (${REVERTED_PROCEDURES}) r having count(*) = 0`,
    // On MariaDB the files repair the procedures of a dropped account, which only a call reveals to an ordinary owner.
    // An interrupted repair leaves two definers.
    `/*M! begin not atomic
  declare v_plan longtext default '[]';
  declare v_orphaned boolean default false;
  declare continue handler for 1449 set v_orphaned = true;
  call fencing_plan_locks('', v_plan);
*/ select count(*) /*M! from information_schema.routines
  where routine_schema = database() and routine_name in (${names.join(', ')}) and not v_orphaned
  having count(distinct definer) = 1;
end */`,
  ];
}

/** Installs the schema, grants it, protects the tables and upgrades all other protected ones. Concurrent calls take turns. */
export async function migrate(
  connection: MysqlConnection,
  grantee: string | undefined,
  protections: readonly Protection[],
): Promise<Omit<Migrated, 'before'>> {
  const run = async (script: string): Promise<void> => {
    for (const statement of statementsOf(script)) await connection.queryWithRetries(statement);
  };
  const [turn] = await connection.query("select get_lock('fencing_migrate', 600) as locked");
  if (Number(turn?.['locked']) !== 1)
    throw new ResourceError(
      'REFUSED',
      `${connection.displayAddress}: another migration holds the lock fencing_migrate: try again, or raise --timeout-ms`,
    );
  try {
    if (grantee !== undefined) await run(grantCheckSql(grantee));
    for (const query of installedQueries()) {
      if ((await connection.query(query)).length > 0) continue;
      await run(sqlFilesOf('mysql').join('\n'));
      break;
    }
    if (grantee !== undefined) await run(grantSql(grantee));
    const tables = protections.map(({ by, value, ...rest }) => ({
      ...rest,
      [by === 'domain' ? 'domain' : 'domain_column']: value,
    }));
    const protect = () => connection.runReturned(`call fencing_protect_all_sql(${literal(JSON.stringify(tables))})`);
    const replaced = await replacedBy(protect, () => recordsOf(connection, protections));
    try {
      await connection.runReturned('call fencing_upgrade_tables_sql()');
      return { replaced, skipped: await skippedForPrivilege(connection) };
    } catch (error) {
      // These tables stay protected, and the caller has not asked to change their settings. `doctor` names them.
      if (!isContention(error)) throw error;
      await run(`${UNLOCK};\nset session lock_wait_timeout = @fencing_ddl_wait`);
      return {
        replaced,
        skipped: ['some tables, because open transactions use them. Try again; fence doctor names them'],
      };
    }
  } catch (error) {
    await run(UNLOCK).catch(() => undefined);
    throw error;
  } finally {
    // A lost connection has released the lock.
    await run("do release_lock('fencing_migrate')").catch(() => undefined);
  }
}

/** Names the tables that keep outdated triggers because this account may not create any. */
async function skippedForPrivilege(connection: MysqlConnection): Promise<string[]> {
  const isTrue = async (call: string, condition: string): Promise<boolean> => {
    await connection.query(call);
    return (await connection.query(`select 1 from dual where ${condition}`)).length > 0;
  };
  if (await isTrue('call fencing_may_create_triggers(@fencing_may)', '@fencing_may')) return [];
  const skipped: string[] = [];
  const tables = 'select min(relation) as name from fencing_protected group by hex(relation) order by 1';
  for (const { name } of await connection.query(tables)) {
    const plan = `call fencing_plan_upgrade(${literal(String(name))}, @fencing_plan)`;
    if (await isTrue(plan, "@fencing_plan like '%create trigger fencing%'"))
      skipped.push(`${String(name)}: ${BINARY_LOG_RULE}`);
  }
  return skipped;
}

/** Returns the recorded protections of the named tables. */
async function recordsOf(connection: MysqlConnection, protections: readonly Protection[]): Promise<Protection[]> {
  const records: Protection[] = [];
  for (const { table } of protections) {
    const name = literal(table);
    const [row] = await connection.query(`select definition from fencing_protection
      where hex(relation) = hex(if(@@lower_case_table_names > 0, lower(${name}), ${name}))`);
    const record = recordedProtection(table, row?.['definition']);
    if (record !== undefined) records.push(record);
  }
  return records;
}
