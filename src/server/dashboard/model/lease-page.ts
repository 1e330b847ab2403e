/** Loads one page of the lease table and keeps it current. The page never holds more than {@link PAGE_ROWS} rows. */
import { type ListSort, Ranking, rankOf } from '../../../base/list-query.js';
import { ApiError } from '../api/client.js';
import type { Domain, Freshness, Semaphore } from '../api/types.js';
import { timeOf } from './format.js';
import { matching } from './matching.js';
import { positionOf } from './prefixes.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import { type Filters, hasFilters } from './route.js';
import type { Loop } from './task.js';

export const PAGE_ROWS = 15;
/** The largest page that List returns. */
const SCAN_ROWS = 1_000;
const MIN_SCAN_PAUSE_MS = 25;
/** The matches of a long scan are refreshed with one Get each, so that happens less often. */
const MATCH_REFRESH_MS = 5_000;
/** A sorted or filtered page may read every lease, so it pauses for this multiple of the time that it took. */
const FILTER_PAUSE_FACTOR = 10;
const SORTS = { age: 'LIST_SORT_AGE', wait: 'LIST_SORT_WAIT', queue: 'LIST_SORT_QUEUE' } as const;

/** In byte order, a semaphore's slots follow its name directly, and none follows this one. */
const LAST_SLOT = '#999';

/** A domain, or a semaphore with all its slots. */
export interface Row extends Domain {
  readonly isSemaphore?: boolean;
  /** The grant time of a semaphore's oldest lease, if it is known. */
  readonly oldestSlotUnixMs?: string | undefined;
}

function withSlot(row: Row, { lease }: Domain): Row {
  const isOlder = Number(lease?.grantedAtUnixMs) < (timeOf(row.oldestSlotUnixMs) ?? Infinity);
  return { ...row, isSemaphore: true, ...(isOlder && { oldestSlotUnixMs: lease?.grantedAtUnixMs }) };
}

/** The domains of one page: the first ones after `after` that have the prefix and contain the string. */
export interface Query extends Filters {
  readonly prefix: string;
  /** If set, these disjoint prefixes are read in place of `prefix`. */
  readonly prefixes?: readonly string[] | undefined;
  readonly contains: string;
  /** The last name of the previous page or, in a sorted table, the number of earlier rows. */
  readonly after: string;
}

/**
 * The server matches no part of a name, so a search for one reads the domains in batches until the page is
 * full. A search that needs one batch is repeated. A longer one runs once, and then only its matches are refreshed.
 */
export class LeasePage implements Loop {
  readonly query: Query;
  /** Undefined before the first response. */
  rows: readonly Row[] | undefined;
  /** The use of the semaphores among the rows, as far as it is known. */
  semaphores: readonly Semaphore[] = [];
  /** The `after` of the next page, or '' if there is none. */
  next = '';
  /** The state of a search that needs several batches. */
  scan: 'running' | 'stopped' | 'done' | undefined;
  /** The number of domains that the search has read. */
  scanned = 0;
  /** Set if a sorted table ends before its last match: the number of domains that it covers. */
  sortedLimit: number | undefined;
  problem: Problem | undefined;
  readonly #source: Source;
  #cursor: string;
  /** The rows for which `semaphores` is known to be complete. */
  #checked: readonly string[] = [];

  constructor(source: Source, query: Query) {
    this.#source = source;
    this.query = query;
    this.#cursor = query.after;
  }

  /** The prefixes that the table covers. */
  get prefixes(): readonly string[] {
    return this.query.prefixes ?? [this.query.prefix];
  }

  /** Whether a row without a lease may be a semaphore whose slots the page has not read. */
  mayHaveSlots({ name, lease, queueLength = 0 }: Row): boolean {
    return this.#isSearch && lease === undefined && queueLength > 0 && !this.#checked.includes(name);
  }

  get #isSearch(): boolean {
    return hasFilters(this.query) || this.query.contains !== '';
  }

  async step(signal: AbortSignal): Promise<number> {
    let pauseMs: number;
    if (hasFilters(this.query)) {
      const start = performance.now();
      await (this.query.sort === undefined ? this.#filter(signal) : this.#sort(this.query.sort, signal));
      pauseMs = Math.max(2 * REFRESH_MS, FILTER_PAUSE_FACTOR * (performance.now() - start));
    } else if (this.query.contains === '') pauseMs = await this.#list(signal);
    else if (this.scan === undefined || this.scan === 'running') pauseMs = await this.#search(signal);
    else pauseMs = await this.#refreshMatches(signal);
    if (this.#isSearch && this.scan !== 'running') await this.#findSemaphores(signal);
    this.problem = undefined;
    return pauseMs;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') {
      this.rows = this.scan = undefined;
      this.next = '';
    }
    // A filter starts over, which an overloaded node must not get from every page each second.
    return Math.max(this.problem.retryMs, hasFilters(this.query) ? 5 * REFRESH_MS : 0);
  }

  async #filter(signal: AbortSignal): Promise<void> {
    const size = this.query.contains === '' ? PAGE_ROWS + 1 : SCAN_ROWS;
    const found: Domain[] = [];
    let { after } = this.query;
    do {
      const { domains, next } = await this.#read(size, after, this.#source.freshness(), signal);
      found.push(...matching(domains, this.query.contains));
      after = next;
    } while (after !== '' && found.length <= PAGE_ROWS);
    this.rows = found.slice(0, PAGE_ROWS);
    this.next = found.length > PAGE_ROWS ? (this.rows.at(-1)?.name ?? '') : '';
  }

  async #sort(sort: ListSort, signal: AbortSignal): Promise<void> {
    const end = Number(this.query.after) + PAGE_ROWS;
    const size = this.query.contains === '' ? Math.min(end + PAGE_ROWS, SCAN_ROWS) : SCAN_ROWS;
    const ranking = new Ranking<Domain>(size, ({ lease, details, queueLength = 0 }) =>
      rankOf(sort, {
        grantedAtUnixMs: timeOf(lease?.grantedAtUnixMs),
        waitingSinceUnixMs: timeOf(details?.waitingSinceUnixMs),
        queueLength,
      }),
    );
    let after = '';
    do {
      const { domains, next, truncated } = await this.#read(size, after, this.#source.freshness(), signal);
      ranking.add(domains, truncated);
      after = next;
    } while (after !== '');
    const found = matching(ranking.rows, this.query.contains);
    this.rows = found.slice(end - PAGE_ROWS, end);
    this.next = found.length > end ? String(end) : '';
    this.sortedLimit = this.next === '' && ranking.truncated ? ranking.rows.length : undefined;
  }

  /** A search may find a semaphore's queue without its slots. Such a row looks like a domain that nobody holds. */
  async #findSemaphores(signal: AbortSignal): Promise<void> {
    const queues = (this.rows ?? []).filter(({ lease, queueLength = 0 }) => lease === undefined && queueLength > 0);
    const semaphores: Semaphore[] = [];
    const checked: string[] = [];
    for (const prefix of this.prefixes) {
      const names = queues.map(({ name }) => name).filter((name) => name.startsWith(prefix));
      const found = await this.#readSemaphores(names.toSorted(), signal);
      if (found === undefined) continue;
      semaphores.push(...found);
      checked.push(...names);
    }
    this.semaphores = semaphores;
    this.#checked = checked;
  }

  async #list(signal: AbortSignal): Promise<number> {
    const folds = !this.query.prefix.includes('#');
    const found = new Map<string, Row>();
    let { after } = this.query;
    // Only the domain after the last row shows whether that row is a semaphore.
    do {
      const { domains, next } = await this.#read(PAGE_ROWS + 1, after, this.#source.freshness(), signal);
      for (const domain of domains) {
        const [name = '', slot] = domain.name.split('#');
        const row = folds && slot !== undefined ? withSlot(found.get(name) ?? { name }, domain) : domain;
        found.set(row.name, row);
      }
      after = folds ? next.replace(/#\d+$/, LAST_SLOT) : next;
      const skipped = after === next ? undefined : found.get(after.slice(0, -LAST_SLOT.length));
      if (skipped !== undefined && found.size <= PAGE_ROWS)
        found.set(skipped.name, { ...skipped, oldestSlotUnixMs: await this.#oldestSlot(skipped.name, signal) });
    } while (after !== '' && found.size <= PAGE_ROWS);
    const rows = [...found.values()].slice(0, PAGE_ROWS);
    const names = rows.filter((row) => row.isSemaphore === true).map(({ name }) => name);
    this.semaphores = (await this.#readSemaphores(names, signal)) ?? [];
    this.rows = rows;
    const last = found.size > PAGE_ROWS ? rows.at(-1) : undefined;
    this.next = `${last?.name ?? ''}${last?.isSemaphore === true ? LAST_SLOT : ''}`;
    // ListSemaphores scans all semaphores on the leader.
    return names.length === 0 ? REFRESH_MS : 2 * REFRESH_MS;
  }

  /** The page skips most slots of a large semaphore. A local read keeps their scan off the leader. */
  async #oldestSlot(name: string, signal: AbortSignal): Promise<string | undefined> {
    const request = { prefix: `${name}#`, pageSize: 1, pageToken: '', query: { sort: SORTS.age } };
    const { domains = [], nextPageToken = '' } = await this.#source.api.list(
      { ...request, freshness: 'FRESHNESS_LOCAL' },
      signal,
    );
    return nextPageToken === '' ? domains[0]?.lease?.grantedAtUnixMs : undefined;
  }

  /** Reads the semaphores from the first to the last of the sorted `names`. Returns undefined if the node cannot tell. */
  async #readSemaphores(names: readonly string[], signal: AbortSignal): Promise<Semaphore[] | undefined> {
    const [first, last] = [names[0], names.at(-1)];
    const found: Semaphore[] = [];
    if (first === undefined || last === undefined) return found;
    if (this.#source.freshness() === 'FRESHNESS_LOCAL') return undefined;
    let prefix = first;
    while (!last.startsWith(prefix)) prefix = prefix.slice(0, -1);
    // A page token must be a valid name, and the page starts after it.
    let after = first.replace(/\/?.$/, '');
    try {
      do {
        const { semaphores = [], nextPageToken = '' } = await this.#source.api.semaphores(prefix, after, signal);
        found.push(...semaphores.filter(({ name }) => names.includes(name)));
        after = nextPageToken;
      } while (after !== '' && after < last);
    } catch (error) {
      // A cluster before version 3 rejects the call, but its leases can still be shown.
      if (!(error instanceof ApiError)) throw error;
      return undefined;
    }
    return found;
  }

  async #search(signal: AbortSignal): Promise<number> {
    const first = this.scan === undefined;
    const start = performance.now();
    // Local reads keep a long scan off the leader.
    const { domains, next } = first
      ? await this.#read(SCAN_ROWS, this.query.after, this.#source.freshness(), signal)
      : await this.#read(SCAN_ROWS, this.#cursor, 'FRESHNESS_LOCAL', signal);
    const tookMs = performance.now() - start;
    const matches = matching(domains, this.query.contains);
    const found = first ? matches : [...(this.rows ?? []), ...matches];
    this.rows = found.slice(0, PAGE_ROWS);
    this.scanned = (first ? 0 : this.scanned) + domains.length;
    this.#cursor = next;
    // A page token is the name of the last domain read, so the next page can start in the middle of a batch.
    const more = found.length > PAGE_ROWS || (found.length === PAGE_ROWS && next !== '');
    this.next = more ? (this.rows.at(-1)?.name ?? '') : '';
    if (!more && next !== '') {
      this.scan = 'running';
      // The node spends at most half of its time on the scan, however slow it is.
      return Math.max(MIN_SCAN_PAUSE_MS, tookMs);
    }
    if (first) return 2 * REFRESH_MS;
    this.scan = 'done';
    return 0;
  }

  async #refreshMatches(signal: AbortSignal): Promise<number> {
    const { api, freshness } = this.#source;
    const rows: Domain[] = [];
    for (const { name, lease, details } of this.rows ?? []) {
      const domain = await api.get(name, freshness(), signal);
      // Get has no details, but a lease keeps its principal.
      const principal = domain.lease?.token === lease?.token ? (details?.principal ?? '') : '';
      rows.push({ ...domain, details: { principal, waitingSinceUnixMs: domain.waiters?.[0]?.queuedAtUnixMs ?? '0' } });
    }
    this.rows = rows;
    return MATCH_REFRESH_MS;
  }

  async #read(
    pageSize: number,
    cursor: string,
    freshness: Freshness,
    signal: AbortSignal,
  ): Promise<{ domains: readonly Domain[]; next: string; truncated: boolean }> {
    const { prefix, pageToken, nextPrefix } = positionOf(this.prefixes, cursor);
    const { sort, waiting = false, principal = '' } = this.query;
    const query = { waiting, principal, ...(sort && { sort: SORTS[sort] }) };
    const {
      domains = [],
      nextPageToken = '',
      scan,
    } = await this.#source.api.list({ prefix, pageSize, pageToken, freshness, query }, signal);
    // Several small prefixes make one batch, so that their search is repeated like that of a single one.
    if (nextPageToken === '' && nextPrefix !== '' && sort === undefined && domains.length < pageSize) {
      const rest = await this.#read(pageSize - domains.length, nextPrefix, freshness, signal);
      return { ...rest, domains: [...domains, ...rest.domains] };
    }
    return { domains, next: nextPageToken || nextPrefix, truncated: scan?.truncated === true };
  }
}
