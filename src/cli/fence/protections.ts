import { leasedDomainProblem } from '../../base/domain.js';
import type { Protection, ResourceKind } from '../admin/store.js';
import type { Input } from '../arguments/input.js';

const FLAGS = [
  ['protect', 'domain'],
  ['protect-column', 'column'],
] as const;

const OPERATIONS = ['insert', 'update', 'delete'];

/** Reads `--protect` and `--protect-column`, with `--only-operations` and `--only-columns`. */
export function readProtections(input: Input, kind: ResourceKind | undefined): readonly Protection[] {
  const protections: Protection[] = [];
  for (const [flag, by] of FLAGS)
    for (const text of input.texts(flag)) {
      const [table, value] = split(text);
      const problem = problemOf({ table, by, value }, protections);
      if (problem !== undefined) input.addProblem(`--${flag} ${JSON.stringify(text)} ${problem}`);
      protections.push({ table, by, value });
    }
  for (const limit of ['operations', 'columns'] as const)
    for (const text of input.texts(`only-${limit}`)) {
      const problem = narrow(protections, limit, text);
      if (problem !== undefined) input.addProblem(`--only-${limit} ${JSON.stringify(text)} ${problem}`);
    }
  if (kind === undefined || protections.length === 0) return protections;
  if (kind.grant === undefined) input.addProblem('only PostgreSQL, MySQL and MariaDB have protected tables');
  else if (input.has('print') && kind.protect === undefined)
    input.addProblem('the triggers of a MySQL table depend on the server: omit --print, or call fencing_protect_sql');
  return protections;
}

/** Splits at the first `=`, because a domain may contain the sign too. */
function split(text: string): readonly [table: string, value: string] {
  const [, table = '', value = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  return [table, value];
}

/** Adds a limit to its table's protection, or returns the problem. */
function narrow(protections: Protection[], limit: 'operations' | 'columns', text: string): string | undefined {
  const [table, list] = split(text);
  const names = (limit === 'operations' ? list.toLowerCase() : list).split(',').map((name) => name.trim());
  const at = protections.findIndex((each) => each.table === table);
  const protection = protections[at];
  if (table === '' || names.includes('')) return `must be TABLE=${limit.toUpperCase()}, with commas between the names`;
  if (protection === undefined) return 'needs --protect or --protect-column for its table';
  if (limit in protection) return 'names its table again: give one list';
  if (limit === 'operations' && names.some((name) => !OPERATIONS.includes(name)))
    return `may name only ${OPERATIONS.join(', ')}`;
  if (protection.operations?.includes('update') === false) return 'needs update among the operations';
  protections[at] = { ...protection, [limit]: names };
  return undefined;
}

function problemOf({ table, by, value }: Protection, earlier: readonly Protection[]): string | undefined {
  if (table === '' || value === '') return `must be TABLE=${by.toUpperCase()}`;
  if (earlier.some((each) => each.table === table))
    return 'names its table again: for a table with several domains, give only --protect-column';
  const problem = by === 'domain' ? leasedDomainProblem(value) : undefined;
  return problem === undefined ? undefined : `has an invalid domain: it ${problem}`;
}
