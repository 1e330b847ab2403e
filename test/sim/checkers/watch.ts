/** Checks that one watch stream delivers every applied change exactly once and in order. */
import type { ChangeView, WatchNews } from '../../../src/base/watch.js';
import type { Report } from '../observation.js';

/** Returns the changes of a revision in API order, or undefined if no member has applied it yet. */
export type AppliedChanges = (revision: number) => readonly ChangeView[] | undefined;

/** The request that opened a watch stream. Every reconnection opens a new stream. */
export interface WatchStart {
  readonly name: string;
  readonly prefix: string;
  /** The requested start revision, or 0 for "from now on". */
  readonly from: number;
  /** True time, in milliseconds. */
  readonly at: number;
}

/** The API promises a `WatchProgress` at least this often, in true milliseconds. */
const PROMISED_MS = 10_000;

/**
 * Checks one stream. Each message declares the stream complete up to its header's revision. The codes have the prefix
 * `WATCH_`:
 *
 * - GAP: a change is missing.
 * - EXTRA: a change never happened, is a duplicate, or is outside the prefix.
 * - AHEAD: a message covers a revision that no member has applied.
 * - BACK: a header's revision is lower than an earlier one.
 * - COMPACTED: the stream reports compaction although the start is still retained, or continues after that report.
 * - SILENT: a watcher that reads from a running node gets no message within the promised interval.
 */
export class WatchJudge {
  readonly #start: WatchStart;
  readonly #applied: AppliedChanges;
  readonly #report: Report;
  /** The stream is complete up to this revision. Undefined before the first message of a watch "from now on". */
  #known: number | undefined;
  /** How many changes of the revision after `#known` have been delivered. */
  #part = 0;
  #heardAt: number;
  #over = false;

  constructor(start: WatchStart, applied: AppliedChanges, report: Report) {
    this.#start = start;
    this.#applied = applied;
    this.#report = report;
    this.#known = start.from === 0 ? undefined : start.from - 1;
    this.#heardAt = start.at;
  }

  /** The revision after which this watcher's next stream must start. */
  get known(): number | undefined {
    return this.#known;
  }

  /** Checks a message. `revision` comes from its header. */
  told(at: number, revision: number, news: WatchNews): void {
    if (this.#over) this.#fault('COMPACTED', `received ${news.type} after the final message`);
    this.#heardAt = at;
    if (news.type === 'compacted') {
      this.#over = true;
      if (this.#known !== undefined && this.#known + 1 >= news.oldest)
        this.#fault(
          'COMPACTED',
          `revision ${this.#known + 1} is reported as compacted, but the oldest is ${news.oldest}`,
        );
      return;
    }
    const events = news.type === 'events' ? news.events : [];
    this.#known ??= (events[0]?.revision ?? revision + 1) - 1;
    if (revision < this.#known) {
      this.#fault('BACK', `went back from revision ${this.#known} to ${revision}`);
      return;
    }
    if (this.#applied(revision) === undefined) {
      this.#fault('AHEAD', `revision ${revision} is reported as complete, but no member has applied it`);
      return;
    }
    const told = this.#whole(revision, events);
    this.#partly(revision, events.slice(told));
  }

  /**
   * Checks for silence. Call it only if, ever since the last message, the watcher has been reading and its node has
   * been running, has known a leader and has applied the start revision.
   */
  waits(at: number): void {
    if (!this.#over && at - this.#heardAt > PROMISED_MS)
      this.#fault('SILENT', `received no message for ${at - this.#heardAt} ms`);
  }

  /** Compares the complete revisions, up to `revision`. Returns how many of the events belong to them. */
  #whole(revision: number, events: readonly ChangeView[]): number {
    let place = 0;
    for (let of = (this.#known ?? 0) + 1; of <= revision; of++) {
      for (const change of this.#changes(of).slice(this.#part)) {
        const event = events[place];
        if (event === undefined || textOf(event) !== textOf(change)) {
          const instead = event === undefined ? 'nothing' : textOf(event);
          const code = event !== undefined && !this.#isLater(event, change) ? 'EXTRA' : 'GAP';
          this.#fault(code, `received ${instead} instead of ${textOf(change)}`);
          return events.length;
        }
        place++;
      }
      this.#part = 0;
      this.#known = of;
    }
    return place;
  }

  /** Compares the events of a revision that the message delivers only in part. */
  #partly(revision: number, rest: readonly ChangeView[]): void {
    const of = rest[0]?.revision;
    if (of === undefined) return;
    const changes = this.#changes(of).slice(of === revision + 1 ? this.#part : 0);
    // The events must all belong to the first incomplete revision, and must not include its last change.
    const fits = of === revision + 1 && rest.length < changes.length;
    const wrong = rest.findIndex((event, at) => changes[at] === undefined || textOf(event) !== textOf(changes[at]));
    if (!fits || wrong >= 0) {
      this.#fault('EXTRA', `received the unexpected ${textOf(rest[Math.max(0, wrong)])} after revision ${revision}`);
      return;
    }
    this.#part += rest.length;
  }

  #changes(revision: number): readonly ChangeView[] {
    const all = this.#applied(revision);
    if (all === undefined) this.#fault('AHEAD', `received revision ${revision}, which no member has applied`);
    return (all ?? []).filter((change) => domainOf(change).startsWith(this.#start.prefix));
  }

  /** Whether `event` really happened, but after `expected`. In that case `expected` was skipped. */
  #isLater(event: ChangeView, expected: ChangeView): boolean {
    const place = (change: ChangeView): number =>
      this.#changes(change.revision).findIndex((each) => textOf(each) === textOf(change));
    if (event.revision !== expected.revision) return event.revision > expected.revision && place(event) >= 0;
    return place(event) > place(expected);
  }

  #fault(code: string, text: string): void {
    this.#report({ code: `WATCH_${code}`, text: `watch ${this.#start.name}: ${text}` });
  }
}

/** Returns the domain of a change, which is the name that a prefix is matched against. */
export function domainOf(change: ChangeView): string {
  switch (change.type) {
    case 'granted':
      return change.lease.domain;
    case 'ended':
      return change.ended.lease.domain;
    case 'queueChanged':
      return change.domain;
  }
}

function textOf(change: ChangeView | undefined): string {
  switch (change?.type) {
    case undefined:
      return 'nothing';
    case 'granted': {
      const { domain, token, holder, metadata, ttlMs, grantedAtUnixMs } = change.lease;
      return `${change.revision} granted ${JSON.stringify([domain, token, holder, metadata, ttlMs, grantedAtUnixMs])}`;
    }
    case 'ended': {
      const { lease, reason, by, note, currentToken } = change.ended;
      return `${change.revision} ended ${JSON.stringify([lease.domain, lease.token, reason, by, note, currentToken])}`;
    }
    case 'queueChanged':
      return `${change.revision} queue ${change.domain} ${change.queueLength}`;
  }
}
