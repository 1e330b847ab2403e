/** The `fence doctor` checks for PostgreSQL tables with incomplete protection, and for roles that can bypass it. */
import { fault, note, NOTHING_PROTECTED } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { PostgresConnection, Row } from './connection.js';

/**
 * Lists the triggers of `fencing.protect`; empty without `protect.sql`. `tgtype` bits: 1 row-level, 4 INSERT, 8 DELETE,
 * 16 UPDATE, 32 TRUNCATE. Beside statement triggers, the row trigger checks only a table that has become a partition.
 */
const TRIGGERS = `
  select t.tgrelid as relation, t.tgname as name, t.tgenabled as enabled, (t.tgtype & 32) <> 0 as truncates,
    (t.tgtype & 33) = 0 as by_statement, t.tgtype & 28 as events, args[1] as mode, columns,
    t.tgqual is not null and columns <> '{}' and pg_partition_root(t.tgrelid) is null as idle,
    array(select s.srsubid from pg_subscription_rel s
      where s.srrelid = t.tgrelid or s.srrelid in (select pg_partition_ancestors(t.tgrelid))) as subscriptions
  from pg_trigger t,
    lateral (select array_agg(convert_from(decode(a, 'escape'), getdatabaseencoding()))
      from unnest(string_to_array(encode(t.tgargs, 'escape'), chr(92) || '000')) a) decoded (args),
    lateral (select array_remove(args[5]::text[] || case when args[2] = 'column' then args[3] end, null)) named (columns)
  where t.tgfoid in (to_regproc('fencing.check_statement'), to_regproc('fencing.check_row'))`;

/**
 * Lists the tables that have a fencing trigger, and the tables that inherit from them. A write through a parent skips
 * the child's statement triggers. A foreign table can have a TRUNCATE trigger only from PostgreSQL 16.
 */
const TABLES = `
  with recursive triggers as (${TRIGGERS}),
  family(relation) as (
    select relation from triggers union select i.inhrelid from family f join pg_inherits i on i.inhparent = f.relation
  )
  select f.relation::regclass::text as table, heir,
    (select bit_or(t.events) = bit_or(t.events) filter (where not t.idle and not (heir and t.by_statement))
      from triggers t where t.relation = f.relation and not t.truncates) is true as written,
    exists (select from triggers t where t.relation = f.relation and t.truncates)
      or c.relkind = 'f' and current_setting('server_version_num')::int < 160000 as truncated
  from family f join pg_class c on c.oid = f.relation,
    lateral (select exists (select from pg_inherits i where i.inhrelid = f.relation) as heir) h
  order by 1`;

const MISSING_COLUMNS = `
  with triggers as materialized (${TRIGGERS})
  select distinct t.relation::regclass::text as table, quote_ident(n) as column from triggers t, unnest(t.columns) n
  where not exists (select from pg_attribute a where a.attrelid = t.relation and a.attname = n::name) order by 1, 2`;

const OBSERVING = `select distinct t.relation::regclass::text as table from (${TRIGGERS}) t where t.mode = 'observe' order by 1`;

const NOT_ALWAYS_ENABLED = `
  select t.relation::regclass::text as table, t.name, t.enabled from (${TRIGGERS}) t
  where t.enabled in ('D', 'R') or t.enabled = 'O' and t.subscriptions = '{}' order by 1, 2`;

/** Lists existing tables that have no trigger now, but have observations and so were once protected. */
const FORMERLY_PROTECTED = `
  select o.relation as table, to_char(max(o.last_at) at time zone 'utc', 'YYYY-MM-DD') as last
  from fencing.observation o
  where to_regclass(o.relation) is not null
    and not exists (select from (${TRIGGERS}) t where t.relation = to_regclass(o.relation))
  group by 1 order by 1`;

const OBSERVED = `
  select relation as table, operation, code, domain, role, sum(count)::text as count,
    to_char(max(last_at) at time zone 'utc', 'YYYY-MM-DD"T"HH24:MI:SS"Z"') as last
  from fencing.observed group by 1, 2, 3, 4, 5 order by 1, 2, 3, 4, 5`;

/** Lists the subscriptions that write to protected tables, and the tables whose triggers fire for those writes. */
const SUBSCRIPTIONS = `
  select s.subname as name,
    string_agg(distinct t.relation::regclass::text, ', ') filter (where t.enabled in ('A', 'R')) as firing
  from pg_subscription s join (${TRIGGERS}) t on s.oid = any(t.subscriptions) group by 1 order by 1`;

/** `protect` knows which triggers a table needs, and which of them must let replication pass. */
const AGAIN = 'call fencing.protect again';

/** Reports missing triggers, triggers that do not always fire, and the writes that `observe` mode recorded. */
export async function diagnoseTables(connection: PostgresConnection): Promise<readonly Finding[]> {
  const tables = await connection.query(TABLES);
  const findings: Finding[] = tables.length === 0 ? [NOTHING_PROTECTED] : [];
  for (const { table, heir, written, truncated } of tables) {
    if (written === false)
      findings.push(
        fault(
          'trigger-missing',
          table,
          heir === true
            ? `has a parent table but no row trigger, so some of its writes are not checked: ${AGAIN}, for this table`
            : `is missing the trigger that checks its writes: ${AGAIN}`,
        ),
      );
    if (truncated === false)
      findings.push(
        fault(
          'truncate-unprotected',
          table,
          `TRUNCATE is not checked on this table: ${AGAIN}, for its parent if it has one`,
        ),
      );
  }
  for (const { table, column } of await connection.query(MISSING_COLUMNS))
    findings.push(
      fault(
        'column-missing',
        table,
        `rejects writes, because its protection names the column ${String(column)}, which was renamed or dropped: ${AGAIN}, with the current columns`,
      ),
    );
  for (const { table } of await connection.query(OBSERVING))
    findings.push(note('observing', table, `is in observe mode, and rejects nothing: ${AGAIN}, to enforce`));
  for (const { table, name, enabled } of await connection.query(NOT_ALWAYS_ENABLED))
    findings.push(
      enabled === 'D' || enabled === 'R'
        ? fault('trigger-disabled', table, `trigger ${String(name)} does not fire: ${AGAIN}`)
        : fault(
            'trigger-not-always',
            table,
            `trigger ${String(name)} does not fire when session_replication_role is replica: ${AGAIN}`,
          ),
    );
  for (const { name, firing } of await connection.query(SUBSCRIPTIONS))
    findings.push(
      typeof firing === 'string'
        ? fault(
            'subscription',
            name,
            `advances no fence, so the triggers on ${firing} can stop it: with the current schema, ${AGAIN}, which lets replicated writes pass`,
          )
        : note(
            'subscription',
            name,
            'writes to protected tables unchecked: protect them on the publisher. Before this database takes over, replicate fencing.fence too',
          ),
    );
  if (!(await connection.has('fencing.observation'))) return findings;
  for (const { table, last } of await connection.query(FORMERLY_PROTECTED))
    findings.push(
      fault(
        'trigger-missing',
        table,
        `was protected when it was last observed, on ${String(last)}, but has no trigger now: protect it, or delete its rows from fencing.observation`,
      ),
    );
  for (const { table, operation, code, domain, role, count, last } of await connection.query(OBSERVED))
    findings.push(
      fault(
        'observed',
        table,
        `enforce mode would have rejected ${String(count)} × ${String(operation)} by ${String(role)} with ${String(code)}${
          domain === '' ? '' : `, domain ${String(domain)}`
        }, last at ${String(last)}: make this writer use the guard, then truncate fencing.observation to reset the counts`,
      ),
    );
  return findings;
}

/**
 * Lists login roles and their means to bypass the triggers. OID 10 is the superuser that `initdb` always creates.
 *
 * An `application` can advance fences through a grant, and not only through the owner's rights. Before version 4 of
 * the schema, the operator's functions are `security definer` and accept any caller.
 */
const ROLES = `
  with triggers as (${TRIGGERS}),
  owned as (
    select c.relowner as owner, string_agg(c.oid::regclass::text, ', ' order by c.oid::regclass::text) as tables from pg_class c
    where c.oid = 'fencing.fence'::regclass or c.oid in (select relation from triggers) group by 1
  )
  select r.rolname as role, r.oid = 10 as first,
    exists (select from pg_roles s where s.rolsuper and pg_has_role(r.oid, s.oid, 'member')) as superuser,
    (select string_agg(o.tables, ', ') from owned o where pg_has_role(r.oid, o.owner, 'member')) as owns,
    advances,
    advances and r.oid <> p.proowner and (not pg_has_role(r.oid, p.proowner, 'member') or exists (
      select from aclexplode(p.proacl) a where a.grantee not in (0, p.proowner) and pg_has_role(r.oid, a.grantee, 'usage')
    )) as application,
    uses and (has_table_privilege(r.oid, 'fencing.fence', 'delete, truncate')
      or has_any_column_privilege(r.oid, 'fencing.fence', 'insert, update')) as writes,
    exists (select from pg_proc f where f.pronamespace = 'fencing'::regnamespace and f.proname in ('reset', 'allow_issuer')
      and (pg_has_role(r.oid, f.proowner, 'member') or uses and f.prosecdef and has_function_privilege(r.oid, f.oid, 'execute'))
    ) as resets
  from pg_roles r left join pg_proc p on p.oid = to_regproc('fencing.try_advance'),
    has_schema_privilege(r.oid, 'fencing', 'usage') as uses,
    lateral (select uses and exists (select from pg_proc f where f.pronamespace = 'fencing'::regnamespace
      and f.proname in ('advance', 'try_advance') and has_function_privilege(r.oid, f.oid, 'execute')) as advances) a
  where r.rolcanlogin order by 1`;

/** Lists roles that were granted `set on parameter session_replication_role` (PostgreSQL 15 and later). */
const REPLICA_GRANTS = `
  select r.rolname as role, exists (select from (${TRIGGERS}) t where t.enabled <> 'A') as skips
  from pg_roles r
  where r.rolcanlogin and not r.rolsuper and has_parameter_privilege(r.oid, 'session_replication_role', 'set') order by 1`;

/** Reports superusers, table owners, and roles that can reset fences, write them directly or skip triggers. */
export async function diagnoseRoles(connection: PostgresConnection): Promise<readonly Finding[]> {
  const roles = await connection.query(ROLES);
  // If no role has a grant, the application must be using the owner's rights.
  const granted = roles.some(({ application, superuser }) => application === true && superuser !== true);
  const findings = roles.flatMap((row) => roleFindings(row, row[granted ? 'application' : 'advances'] === true));
  const [version] = await connection.query("select current_setting('server_version_num')::int >= 150000 as grants");
  if (version?.['grants'] !== true) return findings;
  for (const { role, skips } of await connection.query(REPLICA_GRANTS))
    findings.push(
      skips === true
        ? fault(
            'role-replica',
            role,
            'can set session_replication_role and so skip triggers that are not enabled always: run revoke set on parameter session_replication_role',
          )
        : note('role-replica', role, 'can set session_replication_role, but all fencing triggers fire regardless'),
    );
  return findings;
}

function roleFindings(
  { role, first, superuser, owns, writes, resets }: Row,
  isApplication: boolean,
): readonly Finding[] {
  if (superuser === true && first === true)
    return [note('role-superuser', role, 'is a superuser and can bypass fencing: applications must not use it')];
  if (superuser === true)
    return [
      fault(
        'role-superuser',
        role,
        'is a superuser or can become one, and so can bypass fencing: run alter role … nosuperuser, or revoke its membership in the superuser role',
      ),
    ];
  if (typeof owns === 'string') {
    const power = `owns ${owns}, directly or through a role, and can ${resets === true ? 'reset fences and ' : ''}disable triggers`;
    return [
      isApplication
        ? fault(
            'role-owner',
            role,
            `${power}: give the application a role that owns none of them, with fencepost fence migrate --grant ROLE`,
          )
        : note('role-owner', role, `${power}: applications must not use it`),
    ];
  }
  if (writes === true)
    return [
      fault(
        'role-writes-fences',
        role,
        'can write to fencing.fence directly, bypassing the functions: revoke that privilege',
      ),
    ];
  if (resets === true)
    return [
      fault(
        'role-resets',
        role,
        'can call fencing.reset or fencing.allow_issuer: run fencepost fence migrate, which reserves them for their owner',
      ),
    ];
  return [];
}
