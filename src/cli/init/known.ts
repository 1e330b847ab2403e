import type { Input } from '../arguments/input.js';

/** Returns the nodes or clients that a flag names, and reports each name that is not `known`. */
export function readKnown<T extends { readonly name: string }>(
  input: Input,
  flag: string,
  known: readonly T[],
  given = input.texts(flag),
): T[] {
  const names = known.map(({ name }) => name);
  // "Unknown" must not read as "done": the name is gone from the directory before any host has the change.
  const hint = ['revoke', 'remove'].includes(flag)
    ? "; if an earlier run deleted it, the deletion takes effect only when you follow that run's steps, which are in steps.log"
    : '';
  for (const name of given)
    if (!names.includes(name) && names.length > 0)
      input.addProblem(`--${flag} must be one of ${names.join(', ')}, not ${JSON.stringify(name)}${hint}`);
  return known.filter(({ name }) => given.includes(name));
}
