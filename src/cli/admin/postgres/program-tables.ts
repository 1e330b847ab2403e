/** Finds out whether the tables of a domain can fence a program, and words the problems. */
import { ResourceError } from '../../admin/resource-error.js';
import type { Finding } from '../../admin/store.js';
import { diagnoseRecord } from './check-record.js';
import { diagnoseTriggers } from './check-tables.js';
import type { PostgresConnection, Row } from './connection.js';

/** Lists the tables that may check the domain `$1`. Any row of a table with a domain column may belong to it. */
const TABLES = `
  select distinct t.relation, t.args[0] as mode from fencing.triggers() t
  where t.enabled in ('A', 'O') and (t.args[1] = 'column' or t.args[2] = $1)`;

/** Lists the tables that are recorded for the domain `$1`. A table that replaces another has a new id. */
const RECORDED = `
  select format('%I.%I', p.table_schema, p.table_name) as table, c.oid::text as id
  from fencing.protection p join pg_namespace n on n.nspname = p.table_schema
    join pg_class c on c.relnamespace = n.oid and c.relname = p.table_name
  where p.domain_column is not null or p.domain = $1`;

/** Lists every table that should check the domain `$1`, with its heirs and the root of its partitions. */
const EXPECTED = `
  with recursive family(relation) as (
    select t.relation::oid from fencing.triggers() t where t.args[1] = 'column' or t.args[2] = $1
    union select r.id::oid from (${RECORDED}) r
    union select i.inhrelid from family f join pg_inherits i on i.inhparent = f.relation
  )
  select distinct t::text as table from family f, unnest(array[f.relation::regclass, pg_partition_root(f.relation)]) t`;

const OTHER_DOMAINS = `
  select distinct t.args[2] as domain from fencing.triggers() t where t.args[1] = 'domain' and t.args[2] <> $1 order by 1 limit 5`;

/** Lists the sessions without a mark that have locked rows of those tables, and have since been idle for `$2` ms. */
const IDLE_LOCKERS = `
  select a.pid, min(t.relation::text) as relation
  from pg_stat_activity a join pg_locks l on l.pid = a.pid join (${TABLES}) t on t.relation = l.relation
  where a.datname = current_database() and a.application_name not like 'fence:%' and l.mode <> 'AccessShareLock'
    and a.state = 'idle in transaction' and a.state_change < clock_timestamp() - $2 * interval '1 ms'
  group by a.pid order by a.pid limit 3`;

/** Lists the sessions without a mark that have an advisory lock, and have been idle for `$1` ms. */
const IDLE_ADVISORY_LOCKERS = `
  select distinct a.pid from pg_stat_activity a join pg_locks l on l.pid = a.pid
  where a.datname = current_database() and a.application_name not like 'fence:%' and l.locktype = 'advisory' and l.granted
    and a.state = 'idle in transaction' and a.state_change < clock_timestamp() - $1 * interval '1 ms'
    and a.usename = session_user
  order by a.pid limit 3`;

/** The state of a domain's tables at one moment. */
export interface TableSurvey {
  /** The faults that `fence doctor` reports for them. */
  readonly faults: readonly Finding[];
  /** The id of each recorded table, by its name. */
  readonly ids: ReadonlyMap<string, string>;
}

export async function surveyTables(connection: PostgresConnection, domain: string): Promise<TableSurvey> {
  // `protect.sql` is optional.
  if (!(await connection.has('fencing.protection'))) return { faults: [], ids: new Map() };
  const recorded = await connection.query(RECORDED, [domain]);
  const expected = new Set((await connection.query(EXPECTED, [domain])).map(({ table }) => table));
  const findings = [...(await diagnoseRecord(connection)), ...(await diagnoseTriggers(connection))];
  return {
    // The triggers of an earlier version still reject a stale write.
    faults: findings.filter(
      ({ code, weight, subject }) => weight === 'fault' && code !== 'trigger-outdated' && expected.has(subject),
    ),
    ids: new Map(recorded.map(({ table, id }) => [String(table), String(id)])),
  };
}

function describeFault({ subject, message }: Finding): string {
  const hasStatement = message.includes('select fencing.protect(');
  return `${subject}: ${message}${hasStatement ? '' : ', or repeat your fencepost fence migrate --protect'}`;
}

/** Describes what a program has done to its tables. */
export function changeProblems(before: TableSurvey, after: TableSurvey): string[] {
  // `enable trigger` does not restore `enable always`, which is the only trace of a trigger that was disabled.
  const disabled = new Set(
    after.faults.filter(({ code }) => code === 'trigger-not-always').map(({ subject }) => subject),
  );
  // A program that protects its new table again leaves no fault, but a stale run of it can still replace the table.
  const replaced = [...after.ids].filter(([table, id]) => (before.ids.get(table) ?? id) !== id);
  return [
    ...replaced.map(([table]) => describeReplacement(table)),
    ...[...disabled].map(describeDisabling),
    ...after.faults.map(describeFault),
  ];
}

/** Returns the state of the domain's tables. Rejects with a `ResourceError` if a stale program could write to them. */
export async function requireProtection(
  connection: PostgresConnection,
  domain: string,
  mayObserve: boolean,
): Promise<TableSurvey> {
  const survey = await surveyTables(connection, domain);
  const problems = [...(await absenceProblems(connection, domain, mayObserve)), ...survey.faults.map(describeFault)];
  if (problems.length > 0) throw new ResourceError('REFUSED', problems.join(' '));
  return survey;
}

async function absenceProblems(connection: PostgresConnection, domain: string, mayObserve: boolean): Promise<string[]> {
  const canProtect = await connection.has('fencing.protection');
  const tables = canProtect ? await connection.query(TABLES, [domain]) : [];
  if (tables.some(({ mode }) => mode === 'enforce' || mayObserve)) return [];
  const observed = tables.length === 0 ? '' : ', except in observe mode, which needs --fence-observe';
  // After a typo, the suggested command would take a table away from its real domain.
  const others = canProtect ? await connection.query(OTHER_DOMAINS, [domain]) : [];
  const names = others.map((row) => String(row['domain'])).join(', ');
  const spelling =
    names === '' || tables.length > 0 ? '' : ` Check the spelling: the protected domains include ${names}.`;
  return [
    `No table of ${connection.displayAddress} is protected for ${domain}${observed}, so a stale command can ` +
      `still write.${spelling} For a table without protection, run: fencepost fence migrate --protect TABLE=${domain}`,
  ];
}

/** Returns a warning for each session that may belong to an earlier holder, and that may block the program. */
export async function lockerWarnings(connection: PostgresConnection, domain: string, ttlMs: number): Promise<string[]> {
  // A holder whose lease has expired was silent for most of its TTL.
  const idleMs = ttlMs / 2;
  const lockers = [
    ...(await connection.query(IDLE_LOCKERS, [domain, idleMs])),
    ...(await connection.query(IDLE_ADVISORY_LOCKERS, [idleMs])),
  ];
  return lockers.map(lockerWarning);
}

function describeReplacement(table: string): string {
  return (
    `The table ${table} was replaced while the command ran. Dropping and renaming a table are not fenced, so a stale ` +
    "command can overwrite its successor's data in that way. Make the command change the table's rows instead."
  );
}

function describeDisabling(table: string): string {
  return `The triggers of ${table} were switched while the command ran. While they are disabled, no write is fenced.`;
}

function lockerWarning({ pid, relation }: Row): string {
  const locks = typeof relation === 'string' ? `locks in ${relation}` : 'an advisory lock';
  return (
    `Session ${String(pid)} is idle with ${locks}, which may block the command. If it belongs to ` +
    `an earlier holder, end it: select pg_terminate_backend(${String(pid)})`
  );
}
