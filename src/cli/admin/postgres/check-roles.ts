/** The `fence doctor` checks for PostgreSQL roles that can bypass a table's protection. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import { TRIGGERS } from './check-tables.js';
import type { PostgresConnection, Row } from './connection.js';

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
