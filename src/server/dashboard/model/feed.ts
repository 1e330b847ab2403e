/** The most recent grants and ends. */
import type { Ended, Lease, WatchEvent } from '../api/types.js';
import { endLabel, type Label, timeOf } from './format.js';

export const FEED_ROWS = 50;
/** An end does not name its holder, so the feed remembers the holders of this many leases. */
const KNOWN_HOLDERS = 5_000;

/** One line of the feed. */
export interface FeedItem {
  readonly id: string;
  readonly label: Label;
  readonly domain: string;
  readonly token: string;
  /** Undefined if the page has not seen the lease. */
  readonly holder: string | undefined;
  /** The leader's wall clock; undefined if the node does not report it. */
  readonly atUnixMs: number | undefined;
  /** The operator and the note of a forced release. */
  readonly note: string;
  /** Whether events may be missing before this one. */
  readonly afterGap: boolean;
}

/** Returns the operator and the note of a forced release, or ''. */
export function noteOf({ by = '', note = '' }: Pick<Ended, 'by' | 'note'>): string {
  return by === '' ? note : `by ${by}: ${note}`;
}

/** Keeps a bounded number of events, newest first. Losses are rare, so they are also kept in a list of their own. */
export class Feed {
  readonly all: FeedItem[] = [];
  readonly losses: FeedItem[] = [];
  readonly #holders = new Map<string, string>();
  #lastId = 0;
  #gap = false;

  /** Remembers the holder of a lease for the event that ends it. */
  learn({ domain, token, holder }: Lease): void {
    this.#holders.set(`${domain} ${token}`, holder);
    const [oldest] = this.#holders.keys();
    if (oldest !== undefined && this.#holders.size > KNOWN_HOLDERS) this.#holders.delete(oldest);
  }

  add({ granted, ended, endedAtUnixMs }: WatchEvent): void {
    if (granted !== undefined) {
      this.learn(granted);
      this.#push({ text: 'granted', tone: 'good' }, granted, granted.grantedAtUnixMs, '');
    } else if (ended !== undefined) {
      this.#push(endLabel(ended.reason), ended.lease, endedAtUnixMs, noteOf(ended));
      this.#holders.delete(`${ended.lease.domain} ${ended.lease.token}`);
    }
  }

  /** Marks that events may be missing before the next one. */
  gap(): void {
    this.#gap = this.all.length > 0;
  }

  #push(label: Label, { domain, token }: Ended['lease'], time: string | undefined, note: string): void {
    const holder = this.#holders.get(`${domain} ${token}`);
    const id = String(++this.#lastId);
    const item = { id, label, domain, token, holder, atUnixMs: timeOf(time), note, afterGap: this.#gap };
    this.#gap = false;
    for (const list of label.tone === 'bad' ? [this.all, this.losses] : [this.all]) {
      if (list.unshift(item) > FEED_ROWS) list.pop();
    }
  }
}
