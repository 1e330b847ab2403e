/** The filters and orders of List. `lease.proto` is the reference. The dashboard loads this module in the browser. */

/** The orders besides that by name. The oldest lease, the longest wait or the longest queue comes first. */
export const LIST_SORTS = ['age', 'wait', 'queue'] as const;
export type ListSort = (typeof LIST_SORTS)[number];

/** Selects and orders domains, and asks for their details. */
export interface ListQuery {
  readonly sort: ListSort | undefined;
  readonly waiting: boolean;
  readonly possibleDeadlock: boolean;
  /** '' matches every domain. */
  readonly principal: string;
}

/** What a query adds to a domain. A value that does not exist is '' or 0. */
export interface DomainDetails {
  readonly principal: string;
  readonly waitingSinceUnixMs: number;
  readonly possibleDeadlock: boolean;
  readonly holderWaitsFor: string;
}

/** Confirms that a query was applied. */
export interface ListScan {
  readonly nowUnixMs: number;
  /** Whether a sorted page omits matches that rank after its last domain. */
  readonly truncated: boolean;
}

/** The values by which domains are sorted. */
interface SortKeys {
  readonly grantedAtUnixMs: number | undefined;
  readonly waitingSinceUnixMs: number | undefined;
  readonly queueLength: number;
}

/** Returns a number that is lower for a domain that comes earlier. */
export function rankOf(sort: ListSort, keys: SortKeys): number {
  if (sort === 'queue') return -keys.queueLength;
  return (sort === 'age' ? keys.grantedAtUnixMs : keys.waitingSinceUnixMs) ?? Number.MAX_SAFE_INTEGER;
}

/** Merges the pages of a sorted query into the first rows of the whole order. */
export class Ranking<Row> {
  rows: Row[] = [];
  /** Whether further matches follow the rows. */
  truncated = false;
  readonly #limit: number;
  readonly #rank: (row: Row) => number;

  constructor(limit: number, rank: (row: Row) => number) {
    this.#limit = limit;
    this.#rank = rank;
  }

  /** Adds the next page. The sort is stable, so equal ranks stay in the order of their names. */
  add(page: readonly Row[], truncated: boolean): void {
    const merged = [...this.rows, ...page].sort((a, b) => this.#rank(a) - this.#rank(b));
    // An omitted match may belong directly after the last row of its page, so no later row is certain.
    const lastRows = [...(this.truncated ? this.rows.slice(-1) : []), ...(truncated ? page.slice(-1) : [])];
    const certainCounts = lastRows.map((row) => merged.indexOf(row) + 1);
    this.rows = merged.slice(0, Math.min(this.#limit, ...certainCounts));
    this.truncated ||= truncated || merged.length > this.rows.length;
  }
}
