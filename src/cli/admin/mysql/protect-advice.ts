/** Reads a recorded protection of a MySQL or MariaDB table, and gives the command that restores it. */
import { shellWord } from '../../../base/shell-word.js';
import type { Protection } from '../../admin/store.js';

/** The column `definition` of `fencing_protection`. */
interface Definition {
  /** The SQL expression for the domain of the old row: a string or a column. */
  readonly old: string;
  /** The SQL condition for an update that needs no lease. */
  readonly exempt: string;
  readonly insert: 0 | 1;
  readonly delete: 0 | 1;
}

/** Returns the distinct columns that the SQL of a trigger reads from its rows. */
export function columnsIn(sql: string): readonly string[] {
  const quotedNames = new Set(sql.match(/(?<=\b(?:old|new)\.)(?:`[^`]*`)+/g));
  return [...quotedNames].map((name) => name.slice(1, -1).replaceAll('``', '`'));
}

/** Reads the column `definition`. A table whose triggers were never complete has none. */
export function recordedProtection(table: string, recorded: unknown): Protection | undefined {
  if (typeof recorded !== 'string') return undefined;
  const definition = JSON.parse(recorded) as Definition;
  const [domainColumn] = columnsIn(definition.old);
  const compared = columnsIn(definition.exempt);
  // `migrate` adds the domain column itself, but rejects an empty list.
  const columns = compared.length > 1 ? compared.filter((name) => name !== domainColumn) : compared;
  const operations = [
    ...(definition.insert === 1 ? ['insert'] : []),
    ...(definition.exempt === 'true' ? [] : ['update']),
    ...(definition.delete === 1 ? ['delete'] : []),
  ];
  return {
    table,
    by: domainColumn === undefined ? 'domain' : 'column',
    value: domainColumn ?? definition.old.slice(1, -1),
    ...(columns.length > 0 ? { columns } : {}),
    ...(operations.length < 3 ? { operations } : {}),
  };
}

/** Returns the end of a finding's message. */
export function protectAdvice(table: string, recorded: unknown): string {
  const protection = recordedProtection(table, recorded);
  if (protection === undefined) return 'protect the table again';
  const { by, value: domain, columns, operations } = protection;
  const flag = (name: string, value: string): string => `--${name} ${shellWord(`${table}=${value}`)}`;
  const flags = [flag(by === 'domain' ? 'protect' : 'protect-column', domain)];
  if (operations !== undefined) flags.push(flag('only-operations', operations.join(',')));
  if (columns !== undefined) flags.push(flag('only-columns', columns.join(',')));
  return `protect the table again with fencepost fence migrate ${flags.join(' ')}`;
}
