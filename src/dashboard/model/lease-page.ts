/** Loads one page of the lease table and keeps it current. The page never holds more than {@link PAGE_ROWS} rows. */
import { ApiError } from '../api/client.js';
import type { Domain, Freshness, Semaphore } from '../api/types.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Loop } from './task.js';

export const PAGE_ROWS = 15;
/** The largest page that List returns. */
const SCAN_ROWS = 1_000;
const MIN_SCAN_PAUSE_MS = 25;
/** The matches of a long scan are refreshed with one Get each, so that happens less often. */
const MATCH_REFRESH_MS = 5_000;

/** In byte order, a semaphore's slots follow its name directly, and none follows this one. */
const LAST_SLOT = '#999';

/** A domain, or a semaphore with all its slots. */
export interface Row extends Domain {
  readonly isSemaphore?: boolean;
}

/** The domains of one page: the first ones after `after` that have the prefix and contain the string. */
export interface Query {
  readonly prefix: string;
  readonly contains: string;
  readonly after: string;
}

/**
 * The server filters only by prefix, so a search for a part of a name reads the domains in batches until the page is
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
  problem: Problem | undefined;
  readonly #source: Source;
  #cursor: string;

  constructor(source: Source, query: Query) {
    this.#source = source;
    this.query = query;
    this.#cursor = query.after;
  }

  async step(signal: AbortSignal): Promise<number> {
    let pauseMs: number;
    if (this.query.contains === '') pauseMs = await this.#list(signal);
    else if (this.scan === undefined || this.scan === 'running') pauseMs = await this.#search(signal);
    else pauseMs = await this.#refreshMatches(signal);
    this.problem = undefined;
    return pauseMs;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') {
      this.rows = this.scan = undefined;
      this.next = '';
    }
    return this.problem.retryMs;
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
        const row = folds && slot !== undefined ? { ...found.get(name), name, isSemaphore: true } : domain;
        found.set(row.name, row);
      }
      after = folds ? next.replace(/#\d+$/, LAST_SLOT) : next;
    } while (after !== '' && found.size <= PAGE_ROWS);
    const rows = [...found.values()].slice(0, PAGE_ROWS);
    const names = rows.filter((row) => row.isSemaphore === true).map(({ name }) => name);
    this.semaphores = await this.#readSemaphores(names, signal);
    this.rows = rows;
    const last = found.size > PAGE_ROWS ? rows.at(-1) : undefined;
    this.next = `${last?.name ?? ''}${last?.isSemaphore === true ? LAST_SLOT : ''}`;
    // ListSemaphores scans all semaphores on the leader.
    return names.length === 0 ? REFRESH_MS : 2 * REFRESH_MS;
  }

  /** Reads the semaphores from the first to the last of the sorted `names`. */
  async #readSemaphores(names: readonly string[], signal: AbortSignal): Promise<Semaphore[]> {
    const [first, last] = [names[0], names.at(-1)];
    const found: Semaphore[] = [];
    if (first === undefined || last === undefined || this.#source.freshness() === 'FRESHNESS_LOCAL') return found;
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
    const part = this.query.contains.toLowerCase();
    const matches = domains.filter(({ name, lease }) =>
      [name, lease?.holder ?? ''].some((text) => text.toLowerCase().includes(part)),
    );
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
    for (const { name } of this.rows ?? []) rows.push(await api.get(name, freshness(), signal));
    this.rows = rows;
    return MATCH_REFRESH_MS;
  }

  async #read(
    pageSize: number,
    pageToken: string,
    freshness: Freshness,
    signal: AbortSignal,
  ): Promise<{ domains: readonly Domain[]; next: string }> {
    const response = await this.#source.api.list({ prefix: this.query.prefix, pageSize, pageToken, freshness }, signal);
    return { domains: response.domains ?? [], next: response.nextPageToken ?? '' };
  }
}
