import type { Domain } from '../api/types.js';
import { problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Loop } from './task.js';

const MAX_SHOWN = 16;

/** The domains in a possible deadlock, under all prefixes that the principal may read. */
export class Deadlocks implements Loop {
  domains: readonly Domain[] = [];
  hasMore = false;
  readonly #api: Source['api'];
  readonly #prefixes: () => readonly string[];

  constructor(api: Source['api'], prefixes: () => readonly string[]) {
    this.#api = api;
    this.#prefixes = prefixes;
  }

  async step(signal: AbortSignal): Promise<number> {
    // Every node has the queues, so open pages need not load the leader.
    const request = {
      pageSize: MAX_SHOWN,
      pageToken: '',
      freshness: 'FRESHNESS_LOCAL',
      query: { possibleDeadlock: true },
    } as const;
    const pages = [];
    for (const prefix of this.#prefixes()) pages.push(await this.#api.list({ ...request, prefix }, signal));
    const found = pages
      .flatMap(({ domains = [] }) => domains)
      .filter(({ details }) => details?.possibleDeadlock === true);
    this.domains = found.slice(0, MAX_SHOWN);
    this.hasMore = found.length > MAX_SHOWN || pages.some(({ nextPageToken = '' }) => nextPageToken !== '');
    return REFRESH_MS * (2 + pages.length);
  }

  failed(error: unknown): number {
    const { kind, retryMs } = problemOf(error);
    if (kind !== 'unavailable') this.domains = [];
    return Math.max(retryMs, 3 * REFRESH_MS);
  }
}
