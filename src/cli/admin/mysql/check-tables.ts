/** The `fence doctor` checks for MySQL and MariaDB tables whose protection is incomplete. */
import { fault, note, NOTHING_PROTECTED } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import type { MysqlConnection } from './connection.js';

/** Lists the fencing triggers. The view `fencing_protected` omits some, and may not be installed. */
export const PROTECTED = `select t.event_object_table as relation, t.event_manipulation as operation,
    t.action_timing as timing, t.action_statement as body
  from information_schema.triggers t where t.trigger_schema = database() and left(t.trigger_name, 8) = 'fencing_'`;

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

/** Reports tables that do not use InnoDB, and writes that fire no trigger. */
export async function diagnoseTables(connection: MysqlConnection): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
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
  if ((await connection.query(PROTECTED)).length === 0) findings.push(NOTHING_PROTECTED);
  else
    findings.push(
      note('truncate-unprotected', 'TRUNCATE', 'fires no trigger: withhold the DROP privilege to prevent it'),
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

/** Reports procedures of an earlier version that MySQL has kept, and that do not check for a read-only server. */
export async function diagnoseReadOnly(connection: MysqlConnection): Promise<readonly Finding[]> {
  // The view belongs to `protect.sql`, which is optional.
  const views = await connection.query(`select 1 from information_schema.tables
    where table_schema = database() and table_name = 'fencing_read_only_unchecked'`);
  if (views.length === 0) return [];
  return (await connection.query('select owner from fencing_read_only_unchecked')).map(({ owner }) =>
    note(
      'read-only-unchecked',
      owner,
      'owns procedures of an earlier version. If it has SUPER or CONNECTION_ADMIN, also through a role, a call that reaches a replica stores a fence there, which stops the replication: turn on super_read_only on the replicas, or protect a table and run fencepost fence migrate as this account',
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
