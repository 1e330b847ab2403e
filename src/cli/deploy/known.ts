import type { Problems } from './request.js';

/**
 * Returns the nodes or clients among `known` that are named, and reports each other name. `what` begins that report. A name
 * that `deletes` is gone from the directory before any host has the change, so "unknown" must not read as "done".
 */
export function findKnown<T extends { readonly name: string }>(
  problems: Problems,
  known: readonly T[],
  given: readonly string[] | undefined,
  { what, deletes = false }: { readonly what: string; readonly deletes?: boolean },
): T[] {
  const names = known.map(({ name }) => name);
  const hint = deletes
    ? '; if an earlier task deleted it and did not finish, run fencepost deploy sync, or see steps.log'
    : '';
  for (const name of given ?? [])
    if (!names.includes(name) && names.length > 0)
      problems.addProblem(`${what} must be one of ${names.join(', ')}, not ${JSON.stringify(name)}${hint}`);
  return known.filter(({ name }) => given?.includes(name));
}
