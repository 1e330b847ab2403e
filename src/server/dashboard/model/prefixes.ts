/** Reads several prefixes as if they were one list. A principal may not list a prefix that is shorter than its own. */

/** Starts a cursor that points at the start of a prefix. No name contains it. */
const START = ' ';

/** Returns the prefixes in the order of their domains, without those that another one includes. */
export function disjoint(prefixes: readonly string[]): string[] {
  const unique = [...new Set(prefixes)].sort();
  return unique.filter((prefix) => !unique.some((other) => other !== prefix && prefix.startsWith(other)));
}

/** The parameters of the List at a cursor. */
export interface Position {
  readonly prefix: string;
  readonly pageToken: string;
  /** The cursor of the next prefix, or '' after the last one. */
  readonly nextPrefix: string;
}

/** Finds a cursor among {@link disjoint} prefixes. A cursor is '', a page token or a {@link Position.nextPrefix}. */
export function positionOf(prefixes: readonly string[], cursor: string): Position {
  const name = cursor.startsWith(START) ? cursor.slice(START.length) : cursor;
  const at = Math.max(
    0,
    prefixes.findLastIndex((prefix) => prefix <= name),
  );
  const next = prefixes[at + 1];
  return {
    prefix: prefixes[at] ?? '',
    pageToken: name === cursor ? cursor : '',
    nextPrefix: next === undefined ? '' : START + next,
  };
}
