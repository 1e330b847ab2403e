/** Reads the recent losses from the cluster's history. A watch reports only those that happen while it is open. */
import { pageTokenOf } from '../../../base/history.js';
import type { Api } from '../api/client.js';
import type { Tenure } from '../api/types.js';
import type { HistoryGap } from '../generated/v1.js';
import { FEED_ROWS, type FeedItem, noteOf } from './feed.js';
import { timeOf } from './format.js';
import { tenureLabel } from './history.js';
import { type Problem, problemOf } from './reads.js';
import type { Loop } from './task.js';

/** The period that is searched. It includes the five minutes of the total at the top of the page. */
export const LOSS_PERIOD_MS = 600_000;
const PAGE_SIZE = 1_000;
/** The history has no filter for losses, and a busy cluster ends millions of leases in the period. */
const MAX_PAGES = 10;
/** The watch adds new losses at once. The read is repeated for those that the watch has skipped. */
const REPEAT_MS = 30_000;

/** The domains of the feed. */
export type Scope = { readonly prefix: string } | { readonly domain: string };

/** The result of one search of the history. */
export interface LossSearch {
  /** Latest first. */
  readonly items: readonly FeedItem[];
  readonly gaps: readonly HistoryGap[];
  /** Set if the search ended at its limit: the earliest end that it has read, in Unix milliseconds. */
  readonly stoppedAt: number | undefined;
}

function isLoss({ reason }: Tenure): boolean {
  return reason === 'expired' || reason === 'force_released';
}

function keyOf({ domain, token }: Pick<FeedItem, 'domain' | 'token'>): string {
  return `${domain} ${token}`;
}

function itemOf(tenure: Tenure): FeedItem {
  const { domain, token, holder, endedAtUnixMs } = tenure;
  const [label, note] = [tenureLabel(tenure), noteOf(tenure)];
  return { id: keyOf(tenure), label, domain, token, holder, atUnixMs: timeOf(endedAtUnixMs), note, afterGap: false };
}

/** The expiries and forced releases of the feed's domains. */
export class Losses implements Loop {
  /** Undefined before the first response. */
  search: LossSearch | undefined;
  problem: Problem | undefined;
  readonly #api: Pick<Api, 'activity' | 'history' | 'status'>;
  readonly #scope: Scope;

  constructor(api: Pick<Api, 'activity' | 'history' | 'status'>, scope: Scope) {
    this.#api = api;
    this.#scope = scope;
  }

  /** Returns the losses of the history and the `watched` ones, each once and the latest first. */
  mergedWith(watched: readonly FeedItem[]): FeedItem[] {
    // The history's item wins, because it always names the holder.
    const items = new Map([...watched, ...(this.search?.items ?? [])].map((item) => [keyOf(item), item]));
    return [...items.values()].sort((a, b) => (b.atUnixMs ?? 0) - (a.atUnixMs ?? 0)).slice(0, FEED_ROWS);
  }

  async step(signal: AbortSignal): Promise<number> {
    const { appliedRevision = 0 } = await this.#api.status(false, signal);
    const { nowUnixMs } = await this.#api.activity(signal);
    const request = { ...this.#scope, sinceUnixMs: String(nowUnixMs - LOSS_PERIOD_MS), pageSize: PAGE_SIZE };
    const items: FeedItem[] = [];
    const gaps = new Map<string, HistoryGap>();
    // Only a first page says whether the node lags behind the cluster.
    const first = await this.#api.history({ ...request, pageSize: 1 }, signal);
    for (const gap of first.gaps ?? []) if (gap.reason === 'behind') gaps.set(JSON.stringify(gap), gap);
    let earliest = nowUnixMs;
    // This position skips the live leases, which could fill all pages.
    let pageToken = pageTokenOf({ revision: Number(appliedRevision), after: '' });
    for (let pages = 0; pageToken !== '' && pages < MAX_PAGES && items.length < FEED_ROWS; pages++) {
      const page = await this.#api.history({ ...request, pageToken }, signal);
      const { tenures = [] } = page;
      items.push(...tenures.filter(isLoss).map(itemOf));
      earliest = timeOf(tenures.at(-1)?.endedAtUnixMs) ?? earliest;
      for (const gap of page.gaps ?? []) gaps.set(JSON.stringify(gap), gap);
      pageToken = page.nextPageToken ?? '';
    }
    this.search = { items, gaps: [...gaps.values()], stoppedAt: pageToken === '' ? undefined : earliest };
    this.problem = undefined;
    return REPEAT_MS;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.search = undefined;
    return this.problem.retryMs;
  }
}
