/** The `fence doctor` checks for PostgreSQL settings that can lose a committed raise or leave a fence locked. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { PostgresConnection } from './connection.js';

/**
 * Counts standbys that are connected or have a slot. Backups and logical replicas are never promoted: not counted. Only
 * a logical replica connects to a database, and it may not have its slot yet.
 */
const DURABILITY = `
  select pg_is_in_recovery() as standby, current_setting('fsync') as fsync,
    current_setting('full_page_writes') as full_page_writes, current_setting('synchronous_standby_names') as names,
    (select count(*)::int from pg_stat_replication r where r.state is distinct from 'backup'
      and not exists (select from pg_stat_activity a where a.pid = r.pid and a.datid is not null)
      and not exists (select from pg_replication_slots s where s.active_pid = r.pid))
    + (select count(*)::int from pg_replication_slots s where s.slot_type = 'physical' and not s.temporary) as standbys`;

/**
 * Lists `synchronous_commit` for the server and for each role or database that overrides it. The server's value is
 * omitted if an override hides it from this session.
 */
const COMMITS = `
  select 'server' as subject, s.setting as value from pg_settings s
    where s.name = 'synchronous_commit' and s.source not in ('database', 'user', 'database user')
  union all
  select concat_ws(' in ', 'role ' || r.rolname, 'database ' || d.datname), substr(c, 20)
    from pg_db_role_setting s left join pg_roles r on r.oid = s.setrole left join pg_database d on d.oid = s.setdatabase,
      unnest(s.setconfig) c
    where c like 'synchronous\\_commit=%' and (s.setdatabase = 0 or d.datname = current_database())
  order by 1`;

/**
 * Lists roles that can advance a fence and whose sessions start without a transaction timeout. The most specific
 * setting wins. `reset_val` is the server-wide value, unless this session's role or database overrides it.
 */
const LIMITS = `
  with limits as (
    select s.name, case when s.source in ('database', 'user', 'database user') then '0' else s.reset_val end as server
    from pg_settings s where s.name in ('idle_in_transaction_session_timeout', 'transaction_timeout')
  ),
  set_for as (
    select s.setrole, s.setdatabase, split_part(c, '=', 1) as name, split_part(c, '=', 2) as value
    from pg_db_role_setting s, unnest(s.setconfig) c
    where s.setdatabase in (0, (select d.oid from pg_database d where d.datname = current_database()))
  )
  select r.rolname as role from pg_roles r
  where r.rolcanlogin and not r.rolsuper and has_schema_privilege(r.oid, 'fencing', 'usage')
    and exists (select from pg_proc p where p.pronamespace = 'fencing'::regnamespace
      and p.proname in ('advance', 'try_advance', 'enter') and has_function_privilege(r.oid, p.oid, 'execute'))
    and not exists (
      select from limits l where coalesce(
        (select s.value from set_for s where s.name = l.name and s.setrole in (r.oid, 0)
          order by s.setrole = 0, s.setdatabase = 0 limit 1),
        l.server) !~ '^ *0+ *[a-z]*$')
  order by 1`;

/** Lists the publications of the application's tables that leave the fences behind. */
const PUBLICATIONS = `
  select pubname as name from pg_publication_tables group by 1
  having bool_or(schemaname <> 'fencing') and not bool_or(schemaname = 'fencing' and tablename = 'fence') order by 1`;

/** Names the schema's owner if `fencing.advance`, which has its rights, cannot end the session of some application. */
const WEAK_OWNER = `
  select p.proowner::regrole::text as owner from pg_proc p
  where p.oid = to_regproc('fencing.try_advance') and current_setting('server_version_num')::int < 170000
    and not pg_has_role(p.proowner, 'pg_signal_backend', 'usage')
    and exists (select from pg_roles r where r.rolcanlogin and not r.rolsuper
      and has_function_privilege(r.oid, p.oid, 'execute') and not pg_has_role(p.proowner, r.oid, 'usage'))`;

/** The spellings of "off" that `alter role … set` stores verbatim. */
const OFF = /^(?:off|false|no|0)$/i;

/** Reports asynchronous replication, settings that lose commits in a crash, and missing timeouts. */
export async function diagnoseServer(connection: PostgresConnection): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const [server] = await connection.query(DURABILITY);
  const { standby, fsync, full_page_writes: pages, names, standbys } = server ?? {};
  if (standby === true)
    findings.push(fault('standby', 'server', 'is a standby and may lag behind: connect to the primary'));
  if (fsync !== 'on') findings.push(fault('not-durable', 'fsync', 'is off: a crash can lower any fence; turn it on'));
  if (pages !== 'on')
    findings.push(fault('not-durable', 'full_page_writes', 'is off: a crash can corrupt the fences; turn it on'));
  const replicated = typeof standbys === 'number' && standbys > 0;
  if (replicated && names === '')
    findings.push(
      fault(
        'asynchronous-replication',
        'synchronous_standby_names',
        `is empty, and the server has standbys (${standbys}): a promoted standby may lack the latest fence raises and accept stale tokens. List the standbys, for example ANY 1 (*), or have every holder acquire a new lease after a failover`,
      ),
    );
  for (const { subject, value } of await connection.query(COMMITS)) {
    if (OFF.test(String(value)))
      findings.push(
        fault(
          'asynchronous-commit',
          subject,
          'synchronous_commit is off: a crash can undo the latest fence raises; set it to on',
        ),
      );
    else if (value === 'local' && replicated)
      findings.push(
        fault(
          'asynchronous-commit',
          subject,
          'synchronous_commit is local: commits do not wait for a standby; set it to on',
        ),
      );
  }
  // A publication may only feed a report, so it is no fault.
  for (const { name } of await connection.query(PUBLICATIONS))
    findings.push(
      note(
        'publication-without-fences',
        name,
        'does not publish the fences, so its subscriber would accept stale tokens after a takeover: run alter publication … add table fencing.fence',
      ),
    );
  for (const { owner } of await connection.query(WEAK_OWNER))
    findings.push(
      note(
        'cannot-end-holders',
        owner,
        'cannot end a busy stale holder at its limit. Only fenced can, and only under the role of that holder: grant pg_signal_backend to this owner of the schema',
      ),
    );
  for (const { role } of await connection.query(LIMITS))
    findings.push(
      note(
        'no-timeout',
        role,
        "has no transaction timeout. The guards set their own, but a paused client that calls fencing.advance itself can keep a fence locked: for such clients, run alter role … set idle_in_transaction_session_timeout = '10s'",
      ),
    );
  return findings;
}
