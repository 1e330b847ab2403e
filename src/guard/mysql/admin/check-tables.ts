/** The `fence doctor` checks for MySQL and MariaDB tables whose protection is incomplete. */
import { fault, note, NOTHING_PROTECTED } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import { literal } from '../transaction.js';
import type { MysqlConnection } from './connection.js';
import { quoted } from './grant.js';

/** Lists the fencing triggers. It duplicates the view `fencing_protected`, which may not be installed. */
export const PROTECTED = `select t.event_object_table as relation, t.event_manipulation as operation,
    t.action_statement as body
  from information_schema.triggers t where t.trigger_schema = database() and left(t.trigger_name, 8) = 'fencing_'`;

const TRIGGERS = `
  select p.relation, group_concat(p.operation) as judged from (${PROTECTED}) p group by 1 order by 1`;

const ENGINES = `
  select t.table_name as relation, t.engine as engine,
    left(t.table_name, 8) = 'fencing_' or t.table_name in (select p.relation from (${PROTECTED}) p) as guarded
  from information_schema.tables t
  where t.table_schema = database() and t.table_type = 'BASE TABLE' and t.engine <> 'InnoDB' order by 1`;

/**
 * Finds foreign key actions that make a change which a trigger would check. They fire no triggers. A trigger that
 * exempts nothing has no comparison of columns.
 */
const CASCADES = `
  select distinct r.table_name as relation, r.constraint_name as name from information_schema.referential_constraints r
  join (${PROTECTED}) p on p.relation = r.table_name and p.body <> 'do 0'
  join information_schema.key_column_usage k
    on k.table_schema = database() and k.table_name = r.table_name and hex(k.constraint_name) = hex(r.constraint_name)
  where r.constraint_schema = database() and (p.operation = 'DELETE' and r.delete_rule = 'CASCADE'
    or p.operation = 'UPDATE' and (r.update_rule = 'CASCADE' or 'SET NULL' in (r.delete_rule, r.update_rule))
      and (locate('<=>', p.body) = 0 or locate(hex(lower(concat('\`', k.column_name, '\`'))), hex(lower(p.body))) > 0))
  order by 1, 2`;

const UNCHECKED_FLOORS = `
  select convert(f.domain using utf8mb4) as floor from fencing_fence f where f.domain like 'floor of %' and f.token > 0
    and not (substring(f.domain, 10) in (select p.prefix from fencing_prefix p) and exists (
      select 1 from information_schema.triggers t where t.trigger_schema = database() and t.trigger_name = 'fencepost_floors'))`;

/** Reports missing triggers, tables that do not use InnoDB, and writes that fire no trigger. */
export async function diagnoseTables(connection: MysqlConnection): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const tables = await connection.query(TRIGGERS);
  for (const { relation, judged } of tables) {
    const unchecked = ['INSERT', 'UPDATE', 'DELETE'].filter((each) => !String(judged).split(',').includes(each));
    if (unchecked.length > 0)
      findings.push(
        fault(
          'trigger-missing',
          relation,
          `has no trigger that checks ${unchecked.join(' and ')}: protect the table again`,
        ),
      );
    findings.push(...(await diagnoseTriggers(connection, String(relation))));
  }
  for (const { relation, engine, guarded } of await connection.query(ENGINES)) {
    const noRollback = `uses the ${String(engine)} engine, which cannot roll back`;
    findings.push(
      Number(guarded) === 1
        ? fault(
            'other-engine',
            relation,
            `${noRollback}: a rejected write may persist. Run alter table … engine = InnoDB`,
          )
        : note('other-engine', relation, `${noRollback}: guarded transactions should not write to it`),
    );
  }
  for (const { relation, name } of await connection.query(CASCADES))
    findings.push(
      fault(
        'cascade-unprotected',
        relation,
        `the foreign key ${String(name)} changes its rows without firing a trigger: use RESTRICT, and change the rows explicitly`,
      ),
    );
  if (tables.length === 0) findings.push(NOTHING_PROTECTED);
  else
    findings.push(
      note('truncate-unprotected', 'TRUNCATE', 'fires no trigger: withhold the DROP privilege to prevent it'),
    );
  return findings;
}

/** Reports the triggers of a table that name a missing column, or that an earlier version has created. */
async function diagnoseTriggers(connection: MysqlConnection, table: string): Promise<readonly Finding[]> {
  const triggers = await connection.query(`${PROTECTED} and hex(t.event_object_table) = hex(${literal(table)})`);
  const bodies = triggers.map(({ body }) => String(body)).join('\n');
  const columns = await connection.query(`show columns from ${quoted(table)}`);
  const present = new Set(columns.map(({ Field: name }) => quoted(String(name)).toLowerCase()));
  const findings = [...new Set(bodies.match(/(?<=\b(?:old|new)\.)(?:`[^`]*`)+/g))]
    .filter((column) => !present.has(column.toLowerCase()))
    .map((column) =>
      fault(
        'column-missing',
        table,
        `has no column ${column}, so its triggers fail: protect the table again with its present columns`,
      ),
    );
  if (bodies.includes('call fencing_judge'))
    findings.push(
      note(
        'trigger-outdated',
        table,
        'has triggers of an earlier version, which are slower and ignore maintenance: protect the table again',
      ),
    );
  return findings;
}

/** Reports floors that no guard obeys, as after a restore without triggers. */
export async function diagnoseFloors(connection: MysqlConnection): Promise<readonly Finding[]> {
  return (await connection.query(UNCHECKED_FLOORS)).map(({ floor }) =>
    fault(
      'floor-unchecked',
      floor,
      'lacks the trigger fencepost_floors or its row in fencing_prefix, so pruned domains accept stale tokens: run fencepost fence prune for its prefix',
    ),
  );
}

/** Reports a MySQL server on which the triggers cannot tell whether an advance belongs to the current transaction. */
export async function diagnoseClaims(connection: MysqlConnection): Promise<readonly Finding[]> {
  if ((await connection.query(PROTECTED)).length === 0) return [];
  for (const sql of ['start transaction', 'call fencing_count_ends(@fencing_ends)', 'rollback'])
    await connection.query(sql);
  const [row] = await connection.query('select @fencing_ends as ends');
  if (String(row?.['ends']) !== 'unknown') return [];
  return [
    fault(
      'transactions-unknown',
      'performance_schema',
      'does not show transactions to the owner of the procedures, so a connection that has advanced a fence can write to protected tables until a higher token is accepted: turn on performance_schema and its transaction events, and grant the owner SELECT on performance_schema.events_transactions_current',
    ),
  ];
}
