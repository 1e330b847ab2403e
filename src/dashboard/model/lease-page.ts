/** Loads one page of the lease table and keeps it current. The page never holds more than {@link PAGE_ROWS} domains. */
import type { Domain, Freshness } from '../api/types.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Loop } from './task.js';

export const PAGE_ROWS = 15;
/** The largest page that List returns. */
const SCAN_ROWS = 1_000;
const MIN_SCAN_PAUSE_MS = 25;
/** The matches of a long scan are refreshed with one Get each, so that happens less often. */
const MATCH_REFRESH_MS = 5_000;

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
  rows: readonly Domain[] | undefined;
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
    const { domains, next } = await this.#read(PAGE_ROWS, this.query.after, this.#source.freshness(), signal);
    this.rows = domains;
    this.next = next;
    return REFRESH_MS;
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
