/** The `fence doctor` checks that compare PostgreSQL's triggers with the record of what should be protected. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { PostgresConnection, Row } from './connection.js';

/** Lists the recorded names, with the table that now has each name. `settings` are the other arguments of `protect`. */
const RECORDED = `
  with checked as materialized (select distinct t.relation from fencing.triggers() t)
  select name as table, quote_literal(name) as literal, c.oid is null as missing,
    c.oid in (select relation from checked) as has_triggers,
    case when c.relispartition and not p.is_partition and pg_partition_root(c.oid) not in (select relation from checked)
      then pg_partition_root(c.oid)::text end as unprotected_parent,
    concat_ws(', ', 'domain => ' || quote_literal(p.domain), 'domain_column => ' || quote_literal(p.domain_column),
      'mode => ' || quote_literal(p.mode), 'columns => ' || quote_literal(p.columns),
      'operations => ' || quote_literal(p.operations)) as settings,
    format('table_schema = %L and table_name = %L', p.table_schema, p.table_name) as key
  from fencing.protection p cross join format('%I.%I', p.table_schema, p.table_name) name
    left join pg_namespace n on n.nspname = p.table_schema
    left join pg_class c on c.relnamespace = n.oid and c.relname = p.table_name and c.relkind in ('r', 'p')
  order by 1`;

/** Lists the tables that have a protection of their own. */
const PROTECTED = `
  select distinct r.relation::text as table, r.is_outdated, not exists (
    select from fencing.protection p where format('%I.%I', p.table_schema, p.table_name) = r.relation::text) as unrecorded
  from fencing.protected_roots() r order by 1`;

/** Reports the tables that have lost their protection. A schema before version 8 has no record, and gives no findings. */
export async function diagnoseRecord(connection: PostgresConnection): Promise<readonly Finding[]> {
  if (!(await connection.has('fencing.protection'))) return [];
  const findings = (await connection.query(RECORDED)).flatMap(recordFindings);
  for (const { table, is_outdated: isOutdated, unrecorded } of await connection.query(PROTECTED)) {
    if (unrecorded === true)
      findings.push(
        note(
          'table-unrecorded',
          table,
          'is protected, but not recorded under this name, so doctor would miss the loss of its triggers. Unless you will drop this table, run fencepost fence migrate',
        ),
      );
    if (isOutdated === true)
      findings.push(
        note(
          'trigger-outdated',
          table,
          'is protected by the triggers of an older version: run fencepost fence migrate again, or call fencing.protect as the owner of the table',
        ),
      );
  }
  return findings;
}

function recordFindings(row: Row): readonly Finding[] {
  const { table, literal, missing, has_triggers: hasTriggers, unprotected_parent: parent, settings, key } = row;
  if (missing === true)
    return [
      note(
        'table-missing',
        table,
        'was protected, but no table has this name now. If it was dropped or renamed for good, run: ' +
          `delete from fencing.protection where ${String(key)}`,
      ),
    ];
  if (hasTriggers !== true)
    return [
      fault(
        'trigger-missing',
        table,
        'has lost its protection, as when a copy replaces a table, and accepts writes without a lease. ' +
          `Unless you want that and call fencing.unprotect, run: select fencing.protect(${String(literal)}, ${String(settings)})`,
      ),
    ];
  if (typeof parent === 'string')
    return [
      fault(
        'parent-unprotected',
        parent,
        `has become the parent of the protected table ${String(table)}, but its other partitions are not protected with it: ` +
          'call fencing.protect for the parent. To protect only that partition, unprotect and protect it in one transaction',
      ),
    ];
  return [];
}
