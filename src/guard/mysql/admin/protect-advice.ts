/** Turns a recorded protection of a MySQL or MariaDB table into the command that restores it. */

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

/** Returns the end of a finding's message. A table whose triggers were never complete has no definition. */
export function protectAdvice(table: string, recorded: unknown): string {
  if (typeof recorded !== 'string') return 'protect the table again';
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
  const flag = (name: string, value: string): string => `--${name} ${shellWord(`${table}=${value}`)}`;
  const flags = [
    domainColumn === undefined ? flag('protect', definition.old.slice(1, -1)) : flag('protect-column', domainColumn),
  ];
  if (operations.length < 3) flags.push(flag('only-operations', operations.join(',')));
  if (columns.length > 0) flags.push(flag('only-columns', columns.join(',')));
  return `protect the table again with fencepost fence migrate ${flags.join(' ')}`;
}

function shellWord(text: string): string {
  return /^[\w=,./:@+-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
