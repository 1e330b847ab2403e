/** The `fence doctor` checks for PostgreSQL tables with incomplete protection. */
import { fault, note, NOTHING_PROTECTED } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { PostgresConnection } from './connection.js';

/**
 * Lists the triggers of `fencing.protect`; empty without `protect.sql`. `tgtype` bits: 1 row-level, 4 INSERT, 8 DELETE,
 * 16 UPDATE, 32 TRUNCATE. Before version 8, a table could have statement triggers. Its row trigger was then idle
 * unless the table became a partition.
 */
export const TRIGGERS = `
  select t.tgrelid as relation, t.tgname as name, t.tgenabled as enabled, (t.tgtype & 32) <> 0 as truncates,
    (t.tgtype & 33) = 0 as by_statement, t.tgtype & 28 as events, args[1] as mode, columns,
    t.tgqual is not null and columns <> '{}' and pg_partition_root(t.tgrelid) is null as idle,
    array(select s.srsubid from pg_subscription_rel s
      where s.srrelid = t.tgrelid or s.srrelid in (select pg_partition_ancestors(t.tgrelid))) as subscriptions
  from pg_trigger t,
    lateral (select array_agg(convert_from(decode(a, 'escape'), getdatabaseencoding()))
      from unnest(string_to_array(encode(t.tgargs, 'escape'), chr(92) || '000')) a) decoded (args),
    lateral (select array_remove(args[5]::text[] || case when args[2] = 'column' then args[3] end, null)) named (columns)
  where t.tgfoid in (select p.oid from pg_proc p where p.pronamespace = 'fencing'::regnamespace
    and (p.proname = 'check_statement' or starts_with(p.proname, 'check_row')))`;

/**
 * Lists the tables that have a fencing trigger, and the tables that inherit from them. A write through a parent skips
 * the child's statement triggers.
 */
const TABLES = `
  with recursive triggers as (${TRIGGERS}),
  family(relation) as (
    select relation from triggers union select i.inhrelid from family f join pg_inherits i on i.inhparent = f.relation
  )
  select f.relation::regclass::text as table, heir,
    (select bit_or(t.events) = bit_or(t.events) filter (where not t.idle and not (heir and t.by_statement))
      from triggers t where t.relation = f.relation and not t.truncates) is true as written,
    exists (select from triggers t where t.relation = f.relation and t.truncates) as truncated
  from family f,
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

/** Lists each writer once. It has a domain only if all its writes had the same one. */
const OBSERVED = `
  select relation as table, operation, code, role, sum(count)::text as count,
    case when min(domain) = max(domain) then min(domain) else '' end as domain,
    to_char(max(last_at) at time zone 'utc', 'YYYY-MM-DD"T"HH24:MI:SS"Z"') as last
  from fencing.observed group by 1, 2, 3, 4 order by 1, 2, 3, 4`;

/** Lists the subscriptions that write to protected tables, and the tables whose triggers fire for those writes. */
const SUBSCRIPTIONS = `
  select s.subname as name,
    string_agg(distinct t.relation::regclass::text, ', ') filter (where t.enabled in ('A', 'R')) as firing
  from pg_subscription s join (${TRIGGERS}) t on s.oid = any(t.subscriptions) group by 1 order by 1`;

/** `protect` knows which triggers a table needs, and which of them must let replication pass. */
const AGAIN = 'call fencing.protect again';

/** Reports the faults of the triggers and of subscriptions, and the writes that `observe` mode recorded. */
export async function diagnoseTables(connection: PostgresConnection): Promise<readonly Finding[]> {
  return [...(await diagnoseTriggers(connection)), ...(await diagnoseWriters(connection))];
}

/** Reports missing triggers, and triggers that do not always fire or that only observe. */
export async function diagnoseTriggers(connection: PostgresConnection): Promise<readonly Finding[]> {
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
  return findings;
}

async function diagnoseWriters(connection: PostgresConnection): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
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
