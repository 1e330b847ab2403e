/** The `fence doctor` checks that compare the triggers of MySQL and MariaDB tables with the recorded protections. */
import { fault, note } from '../../admin/findings.js';
import type { Finding } from '../../admin/store.js';
import { PROTECTED } from './check-tables.js';
import type { MysqlConnection, Row } from './connection.js';
import { quoted } from './grant.js';
import { columnsIn, protectAdvice } from './protect-advice.js';
import type { Server } from './server.js';

interface Trigger {
  readonly relation: string;
  readonly operation: string;
  readonly timing: string;
  readonly body: string;
}

/** The statement of the trigger for an operation that is not covered. */
const EMPTY = 'do 0';

/** Lists the tables and views, each with the spelling that it has in `fencing_protection`. */
const TABLES = `select table_name as name, if(@@lower_case_table_names > 0, lower(table_name), table_name) as recorded_as
  from information_schema.tables where table_schema = database() order by 1`;

/** Reports tables whose triggers are missing, broken or outdated, and recorded tables that are gone. */
export async function diagnoseTriggers(connection: MysqlConnection, { product }: Server): Promise<readonly Finding[]> {
  const tables = await connection.query(TABLES);
  const rowsIfInstalled = async (table: string): Promise<readonly Row[]> =>
    tables.some(({ name }) => name === table) ? await connection.query(`select * from ${table}`) : [];
  const records = new Map((await rowsIfInstalled('fencing_protection')).map((row) => [row['relation'], row]));
  const handled = new Set((await rowsIfInstalled('fencing_handled')).map(({ relation }) => relation));
  const allTriggers = (await connection.query(PROTECTED)) as unknown as readonly Trigger[];

  const findings: Finding[] = [];
  for (const { name, recorded_as: key } of tables) {
    const table = String(name);
    const triggers = allTriggers.filter(({ relation }) => relation === table);
    const record = records.get(key);
    records.delete(key);
    if (record === undefined && triggers.length === 0) continue;
    const repair = protectAdvice(table, record?.['definition']);
    findings.push(
      ...missingTriggers(table, triggers, repair),
      ...(await missingColumns(connection, table, triggers)),
      ...outdatedTriggers(table, triggers, handled.has(table), repair),
      ...fragileInsertTrigger(table, triggers, product, repair),
      ...uncheckedReplace(table, triggers),
    );
  }
  return [...findings, ...[...records.keys()].map((table) => missingTable(String(table)))];
}

function missingTriggers(table: string, triggers: readonly Trigger[], repair: string): readonly Finding[] {
  const unchecked = ['INSERT', 'UPDATE', 'DELETE'].filter(
    (operation) => !isComplete(triggers.filter((trigger) => trigger.operation === operation)),
  );
  if (unchecked.length === 0) return [];
  return [fault('trigger-missing', table, `has no trigger that checks ${unchecked.join(' and ')}: ${repair}`)];
}

/** Whether one operation has all its triggers. It needs two if the written row can differ from the announced one. */
function isComplete(triggers: readonly Trigger[]): boolean {
  if (triggers.some(({ body }) => body === EMPTY || isOfEarlierVersion(body))) return true;
  const before = triggers.find(({ timing }) => timing === 'BEFORE');
  if (before === undefined) return false;
  const readsColumns = columnsIn(before.body).length > 0;
  const needsAfter = before.operation === 'INSERT' || (before.operation === 'UPDATE' && readsColumns);
  return !needsAfter || triggers.some(({ timing }) => timing === 'AFTER');
}

function isOfEarlierVersion(body: string): boolean {
  return /call fencing_(?:judge|check)/.test(body);
}

async function missingColumns(
  connection: MysqlConnection,
  table: string,
  triggers: readonly Trigger[],
): Promise<readonly Finding[]> {
  const columns = await connection.query(`show columns from ${quoted(table)}`);
  const present = new Set(columns.map(({ Field: name }) => String(name).toLowerCase()));
  return columnsIn(triggers.map(({ body }) => body).join('\n'))
    .filter((column) => !present.has(column.toLowerCase()))
    .map((column) =>
      fault(
        'column-missing',
        table,
        `has no column ${quoted(column)}, so its triggers fail: protect the table again with its present columns`,
      ),
    );
}

function outdatedTriggers(
  table: string,
  triggers: readonly Trigger[],
  isHandled: boolean,
  repair: string,
): readonly Finding[] {
  const lateChecks = triggers.filter(({ timing, body }) => timing === 'AFTER' && body !== EMPTY);
  if (isHandled && lateChecks.some(({ body }) => !body.includes('call fencing_admit_or_interrupt'))) {
    const problem = 'may be written by a stored function or trigger whose error handler would keep a rejected row';
    return [fault('trigger-outdated', table, `${problem}: ${repair}`)];
  }
  if (!triggers.some(({ body }) => isOfEarlierVersion(body))) return [];
  const problem = 'has triggers of an earlier version, which are slower and check a row only after it is written';
  return [note('trigger-outdated', table, `${problem}: ${repair}`)];
}

/** The trigger of version 6 expects to find its statement in the process list. Each server has its own way to fail that. */
function fragileInsertTrigger(
  table: string,
  triggers: readonly Trigger[],
  product: Server['product'],
  repair: string,
): readonly Finding[] {
  const [fix, when] =
    product === 'MySQL'
      ? ['handler for 1300', 'that contains an emoji or binary data']
      : ['p.info is null', 'on a busy server'];
  if (!triggers.some(({ body }) => body.includes('processlist') && !body.includes(fix))) return [];
  const problem = `has a trigger of an earlier version, which can fail an allowed insert ${when}`;
  return [note('trigger-outdated', table, `${problem}: ${repair}`)];
}

function uncheckedReplace(table: string, triggers: readonly Trigger[]): readonly Finding[] {
  const uncovered = new Set(triggers.filter(({ body }) => body === EMPTY).map(({ operation }) => operation));
  if (!uncovered.has('INSERT') || !uncovered.has('DELETE')) return [];
  return [
    note(
      'replace-unprotected',
      table,
      'protects only updates, but REPLACE overwrites a row by a delete and an insert: protect delete too, or withhold the DELETE privilege',
    ),
  ];
}

function missingTable(table: string): Finding {
  return note(
    'table-missing',
    table,
    `was protected, but no table has this name now. If none will, run the statement that call fencing_unprotect_sql('${table.replaceAll("'", "''")}') returns`,
  );
}
