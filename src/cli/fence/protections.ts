import { leasedDomainProblem } from '../../base/domain.js';
import type { Protection, ResourceKind } from '../../guard/admin/store.js';
import type { Input } from '../arguments/input.js';

const FLAGS = [
  ['protect', 'domain'],
  ['protect-column', 'column'],
] as const;

/** Reads `--protect` and `--protect-column`. */
export function readProtections(input: Input, kind: ResourceKind | undefined): readonly Protection[] {
  const protections: Protection[] = [];
  for (const [flag, by] of FLAGS)
    for (const text of input.texts(flag)) {
      // A domain may contain the sign too.
      const [, table = '', value = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
      const problem = problemOf({ table, by, value }, protections);
      if (problem !== undefined) input.addProblem(`--${flag} ${JSON.stringify(text)} ${problem}`);
      protections.push({ table, by, value });
    }
  if (kind === undefined || protections.length === 0) return protections;
  if (kind.grant === undefined) input.addProblem('only PostgreSQL, MySQL and MariaDB have protected tables');
  else if (input.has('print') && kind.protect === undefined)
    input.addProblem('the triggers of a MySQL table depend on the server: omit --print, or call fencing_protect_sql');
  return protections;
}

function problemOf({ table, by, value }: Protection, earlier: readonly Protection[]): string | undefined {
  if (table === '' || value === '') return `must be TABLE=${by.toUpperCase()}`;
  if (earlier.some((each) => each.table === table))
    return 'names its table again: for a table with several domains, give only --protect-column';
  const problem = by === 'domain' ? leasedDomainProblem(value) : undefined;
  return problem === undefined ? undefined : `has an invalid domain: it ${problem}`;
}
