/** Reads the latest tenures of one domain, or of all slots of one semaphore, from the cluster's history. */
import type { Api } from '../api/client.js';
import type { Tenure } from '../api/types.js';
import type { HistoryGap } from '../generated/v1.js';
import { endLabel, type Label, moment, timeOf } from './format.js';
import { MINUTE_MS } from './local-time.js';
import { type Problem, problemOf, REFRESH_MS } from './reads.js';
import type { Loop } from './task.js';

/** The panel shows at most this many live tenures, and as many ended ones. */
export const MAX_TENURES = 30;
/** A page may be empty, so the number of tenures alone would not bound a read. */
const MAX_PAGES = 50;
/** A read may use the disks of several members, so without an event it is repeated only rarely. */
const VALID_MS = 30_000;
/** The pause after a slow read, as a multiple of its time. */
const PAUSE_FACTOR = 4;

const GAP_REASONS = new Map<string | undefined, string>([
  ['pruned', 'the history has reached its size limit'],
  ['not_recorded', 'no member has recorded them'],
  ['unreachable', 'a member did not respond'],
  ['behind', 'this node may lack the latest changes'],
  ['before_bootstrap', 'the cluster was bootstrapped or restored then'],
  ['outage', 'all members may have been down then, which loses tenures only if their directories were rolled back'],
  ['clock_step', 'a clock was set back, so the recorded times are unreliable'],
]);

/** Says which tenures a gap may hide, and why. */
export function gapText({ fromUnixMs, toUnixMs, reason }: HistoryGap): string {
  const [from, to] = [timeOf(fromUnixMs), timeOf(toUnixMs)];
  const bounds = [from !== undefined && `after ${moment(from)}`, to !== undefined && `before ${moment(to)}`];
  const period = bounds.filter(Boolean).join(' and ') || 'at any time';
  return `Tenures that ended ${period} may be missing: ${GAP_REASONS.get(reason) ?? reason ?? ''}.`;
}

/** Whether the lease has not ended. */
export function isHeld({ reason = '' }: Tenure): boolean {
  return reason === '';
}

/** Whether no client received the grant, so that no work ran under it. */
export function wasNeverReceived({ reason }: Tenure): boolean {
  return reason === 'withdrawn' || reason === 'left_queue';
}

/** Names the state of a tenure. A release has a note only if its work went wrong. */
export function tenureLabel(tenure: Tenure): Label {
  if (isHeld(tenure)) return { text: 'held', tone: 'good' };
  if (wasNeverReceived(tenure)) return { text: 'never received', tone: 'plain' };
  const { reason = '', note = '' } = tenure;
  const label = endLabel(`END_REASON_${reason.toUpperCase()}`);
  return reason === 'released' && note !== '' ? { ...label, tone: 'bad' } : label;
}

export class History implements Loop {
  readonly name: string;
  /** If set, only the tenures during the minute from this time are read. In Unix milliseconds. */
  readonly at: number | undefined;
  /** The live ones first, and then the latest end first. Undefined before the first response. */
  tenures: readonly Tenure[] | undefined;
  gaps: readonly HistoryGap[] = [];
  /** Whether the cluster may have further tenures. */
  hasMore = false;
  problem: Problem | undefined;
  readonly #api: Pick<Api, 'history'>;
  #changes = 0;
  #read = { changes: 0, at: -Infinity };

  constructor(api: Pick<Api, 'history'>, name: string, at?: number) {
    this.#api = api;
    this.name = name;
    this.at = at;
  }

  /** Makes the next step read again. */
  invalidate(): void {
    this.#changes++;
  }

  async step(signal: AbortSignal): Promise<number> {
    const read = { changes: this.#changes, at: performance.now() };
    if (read.changes === this.#read.changes && read.at - this.#read.at < VALID_MS) return REFRESH_MS;
    const live = new Map<string, Tenure>();
    const ended: Tenure[] = [];
    const gaps = new Map<string, HistoryGap>();
    const { name: domain, at } = this;
    const period = at === undefined ? {} : { sinceUnixMs: String(at), untilUnixMs: String(at + MINUTE_MS - 1) };
    let pageToken = '';
    let pages = 0;
    do {
      const page = await this.#api.history({ domain, ...period, pageToken }, signal);
      for (const tenure of page.tenures ?? []) {
        const key = `${tenure.domain} ${tenure.token}`;
        // A lease that ends between two pages is in both.
        live.delete(key);
        if (isHeld(tenure)) live.set(key, tenure);
        else ended.push(tenure);
      }
      for (const gap of page.gaps ?? []) gaps.set(JSON.stringify(gap), gap);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '' && ended.length < MAX_TENURES && ++pages < MAX_PAGES);
    this.tenures = [...[...live.values()].slice(0, MAX_TENURES), ...ended.slice(0, MAX_TENURES)];
    this.gaps = [...gaps.values()];
    this.hasMore = pageToken !== '' || live.size + ended.length > this.tenures.length;
    this.problem = undefined;
    this.#read = read;
    return Math.max(REFRESH_MS, PAUSE_FACTOR * (performance.now() - read.at));
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.tenures = undefined;
    return this.problem.retryMs;
  }
}
