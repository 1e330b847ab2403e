/** Applies the exported SQL files to real servers and reads back their routines, views and documented tables. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { MARIADB, MariadbServer } from '../../../../support/third-party/mariadb.js';
import { POSTGRES, PostgresServer } from '../../../../support/third-party/postgres.js';
import { type Routine, routineFacts } from '../facts.js';

/** The servers to use; undefined when this machine has none. */
export const postgresKind = POSTGRES.find(({ bin }) => bin !== undefined);
export const mariadbKind = MARIADB.find(({ program }) => program !== undefined);
export const NO_POSTGRES = 'no PostgreSQL server: apt-get install postgresql';
export const NO_MARIADB = 'no MariaDB server: apt-get install mariadb-server, npm ci --prefix test/support/third-party';

const POSTGRES_ROUTINES = `
  with argument as (
    select p.oid, a.position, coalesce(a.mode, 'i') in ('o', 't') as is_result,
      concat_ws(' ', a.name, format_type(a.type, null)) as declaration,
      pg_get_function_arg_default(p.oid, a.position::integer) as fallback
    from pg_proc p,
      unnest(coalesce(p.proallargtypes, p.proargtypes::oid[]), p.proargnames, p.proargmodes)
        with ordinality as a(type, name, mode, position)
    where p.pronamespace = 'fencing'::regnamespace)
  select case p.prokind when 'p' then 'procedure' else 'function' end || ' fencing.' || p.proname as name,
    array(select json_build_object('declaration', declaration, 'fallback', fallback)
      from argument a where a.oid = p.oid and not is_result order by position) as parameters,
    (case when p.proretset then 'set of ' else '' end || format_type(p.prorettype, null))
      || array(select declaration from argument a where a.oid = p.oid and is_result order by position) as results
  from pg_proc p where p.pronamespace = 'fencing'::regnamespace`;

const POSTGRES_COLUMNS = `
  select format('column fencing.%s.%s is %s', c.relname, a.attname, format_type(a.atttypid, null)) as fact
  from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
  where c.relnamespace = 'fencing'::regnamespace and (c.relkind = 'v' or c.relname in ('history', 'outbox'))`;

const MARIADB_ROUTINES = `
  select concat(lower(r.routine_type), ' ', r.routine_name) as name, r.data_type as result,
    concat(lower(p.parameter_mode), ' ', p.parameter_name, ' ', p.data_type) as declaration
  from information_schema.routines r left join information_schema.parameters p
    on p.specific_schema = r.routine_schema and p.specific_name = r.specific_name and p.ordinal_position > 0
  where r.routine_schema = database() order by name, p.ordinal_position`;

const MARIADB_COLUMNS = `
  select concat('column ', c.table_name, '.', c.column_name, ' is ', c.data_type) as fact
  from information_schema.columns c join information_schema.tables t using (table_schema, table_name)
  where c.table_schema = database() and (t.table_type = 'VIEW' or c.table_name = 'fencing_history')`;

export async function withPostgres<T>(work: (server: PostgresServer) => Promise<T>): Promise<T> {
  if (postgresKind === undefined) throw new Error(NO_POSTGRES);
  // With the default settings, because `fence doctor` reports a server without fsync.
  const server = await PostgresServer.start(postgresKind, []);
  try {
    return await work(server);
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

export function observePostgres(root: string): Promise<string[]> {
  return withPostgres(async (server) => {
    const pool = server.pool();
    for (const file of ['fencing', 'protect', 'prune', 'outbox'])
      await pool.query(exportedSql(root, `postgres/${file}`));
    const routines = await pool.query<Routine>(POSTGRES_ROUTINES);
    const columns = await pool.query<{ fact: string }>(POSTGRES_COLUMNS);
    return [...routines.rows.flatMap(routineFacts), ...columns.rows.map(({ fact }) => fact)];
  });
}

export async function observeMariadb(root: string): Promise<string[]> {
  if (mariadbKind === undefined) throw new Error(NO_MARIADB);
  const server = await MariadbServer.start(mariadbKind);
  try {
    for (const file of ['fencing', 'protect']) server.apply(exportedSql(root, `mysql/${file}`));
    const pool = server.pool();
    const select = async <Row>(sql: string): Promise<Row[]> => (await pool.query(sql))[0] as Row[];
    const rows = await select<{ name: string; result: string; declaration: string | null }>(MARIADB_ROUTINES);
    const routines = [...new Map(rows.map(({ name, result }) => [name, result]))].map(([name, result]) => ({
      name,
      parameters: rows.flatMap(({ name: owner, declaration }) =>
        owner === name && declaration !== null ? [{ declaration, fallback: null }] : [],
      ),
      results: result === '' ? [] : [result],
    }));
    // The catalogue does not describe the rows that a procedure returns.
    server.apply("start transaction; call fencing_advance('orders', 5, null, null); commit;");
    const [[shown] = []] = await select<object[]>("call fencing_show('orders')");
    return [
      ...routines.flatMap(routineFacts),
      ...Object.keys(shown ?? {}).map((column) => `procedure fencing_show: returns column ${column}`),
      ...(await select<{ fact: string }>(MARIADB_COLUMNS)).map(({ fact }) => fact),
    ];
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

function exportedSql(root: string, name: string): string {
  return readFileSync(createRequire(join(root, 'package.json')).resolve(`fencepost/guard/${name}.sql`), 'utf8');
}
