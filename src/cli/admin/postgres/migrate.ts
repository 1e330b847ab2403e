/** The steps of `migrate` on PostgreSQL. The Python, Go and Java clients take the same ones. */
import { migrationOf, replacedBy, sqlFilesOf } from '../../admin/schema.js';
import type { EarlierProtection, Migrated, Migration, Protection } from '../../admin/store.js';
import { literal } from '../../../guard/postgres/transaction.js';
import type { PostgresConnection } from './connection.js';

const MAX_ROLE_BYTES = 63;

/** Lists the settings of the named tables. A partition's own settings come before those of its parent. */
const SETTINGS = `
  select distinct on (named) named as name, t.args[0] as mode, t.args[1] as by, t.args[2] as value,
    nullif(t.args[3], '{delete,insert,update}')::text[] as operations, nullif(t.args[4], '{}')::text[] as columns
  from pg_catalog.unnest($1::text[]) named join fencing.triggers() t on t.relation = named::regclass
  order by named, t.is_copy`;

/** Returns the SQL for a migration tool, which has only one transaction for the schema and all the tables. */
export function printedMigration(): Migration {
  const { version, sql } = migrationOf(sqlFilesOf('postgres'));
  return { version, sql: `${sql}\ndo $$ begin perform fencing.upgrade_tables(); end $$;\n` };
}

export function grantStatement(role: string): string {
  // The server would silently truncate a longer name, which may be the name of another role.
  if (role === '' || Buffer.byteLength(role) > MAX_ROLE_BYTES)
    throw new TypeError(`must be the name of a role, of 1 to ${MAX_ROLE_BYTES} bytes`);
  return `select fencing.grant_access(${literal(role)});`;
}

export function protectStatement(protections: readonly Protection[]): string {
  const tables = protections.map(({ by, value, ...rest }) => ({
    ...rest,
    [by === 'domain' ? 'domain' : 'domain_column']: value,
  }));
  // People review the printed statement, and JSON's punctuation needs no escape.
  const json = literal(JSON.stringify(tables)).replace(/\\x(22|2c|3a|5b|5d|7b|7d)/g, (_, hex: string) =>
    Buffer.from(hex, 'hex').toString(),
  );
  return `select fencing.protect_all(${json});`;
}

/** Returns the version of the installed schema, or undefined if there is none. */
export async function installedVersion(connection: PostgresConnection): Promise<number | undefined> {
  if (!(await connection.has('fencing.settings'))) return undefined;
  const [row] = await connection.query('select version from fencing.settings');
  return row === undefined ? undefined : Number(row['version']);
}

/** Installs the schema, grants it and protects the tables in one transaction. Then upgrades each table in its own. */
export async function migrate(
  connection: PostgresConnection,
  grantee: string | undefined,
  protections: readonly Protection[],
): Promise<Migrated> {
  const installed = await connection.transaction(async () => {
    const before = await installedVersion(connection);
    await connection.query(sqlFilesOf('postgres').join('\n'));
    if (grantee !== undefined) await connection.query(grantStatement(grantee));
    // The operator names tables as in any other session.
    await connection.query('set local search_path to default');
    const protect = () => connection.query(protectStatement(protections));
    return { before, replaced: await replacedBy(protect, () => settingsOf(connection, protections)) };
  });
  const skipped: string[] = [];
  for (const { statement } of await connection.query('select fencing.upgrade_sql() as statement')) {
    const [row = {}] = await connection.transaction(() => connection.query(String(statement)));
    skipped.push(...Object.values(row).filter((reason) => typeof reason === 'string'));
  }
  return { ...installed, skipped };
}

async function settingsOf(
  connection: PostgresConnection,
  protections: readonly Protection[],
): Promise<readonly EarlierProtection[]> {
  const rows = await connection.query(SETTINGS, [protections.map(({ table }) => table)]);
  return rows.map(({ name, mode, by, value, columns, operations }) => ({
    table: String(name),
    by: by === 'column' ? 'column' : 'domain',
    value: String(value),
    ...(columns === null ? {} : { columns: columns as string[] }),
    ...(operations === null ? {} : { operations: operations as string[] }),
    ...(mode === 'observe' ? { mode } : {}),
  }));
}
