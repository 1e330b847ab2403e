/** Checks that one watch stream delivers every applied change exactly once and in order. */
import type { ChangeView, WatchUpdate } from '../../../../src/base/watch.js';
import type { Report } from '../observation.js';

/** Returns the changes of a revision in API order, or undefined if no member has applied it yet. */
export type AppliedChanges = (revision: number) => readonly ChangeView[] | undefined;

/** Returns the revisions with changes that are above `after` and at most `upTo`, in order. */
export type ChangedRevisions = (after: number, upTo: number) => readonly number[];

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
export class WatchStreamChecker {
  readonly #start: WatchStart;
  readonly #applied: AppliedChanges;
  readonly #report: Report;
  readonly #changed: ChangedRevisions;
  /** The stream is complete up to this revision. Undefined before the first message of a watch "from now on". */
  #known: number | undefined;
  /** How many changes of the revision after `#known` have been delivered. */
  #part = 0;
  #heardAt: number;
  #ended = false;

  constructor(start: WatchStart, applied: AppliedChanges, report: Report, changed: ChangedRevisions) {
    this.#changed = changed;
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
  received(at: number, revision: number, message: WatchUpdate): void {
    if (this.#ended) this.#violation('COMPACTED', `received ${message.type} after the final message`);
    this.#heardAt = at;
    if (message.type === 'compacted') {
      this.#ended = true;
      if (this.#known !== undefined && this.#known + 1 >= message.oldest)
        this.#violation(
          'COMPACTED',
          `revision ${this.#known + 1} is reported as compacted, but the oldest is ${message.oldest}`,
        );
      return;
    }
    const events = message.type === 'events' ? message.events : [];
    this.#known ??= (events[0]?.revision ?? revision + 1) - 1;
    if (revision < this.#known) {
      this.#violation('BACK', `went back from revision ${this.#known} to ${revision}`);
      return;
    }
    if (this.#applied(revision) === undefined) {
      this.#violation('AHEAD', `revision ${revision} is reported as complete, but no member has applied it`);
      return;
    }
    const matched = this.#checkComplete(revision, events);
    this.#checkPartial(revision, events.slice(matched));
  }

  /**
   * Checks for silence. Call it only if, ever since the last message, the watcher has been reading and its node has
   * been running, has known a leader and has applied the start revision.
   */
  checkSilence(at: number): void {
    if (!this.#ended && at - this.#heardAt > PROMISED_MS)
      this.#violation('SILENT', `received no message for ${at - this.#heardAt} ms`);
  }

  /** Compares the complete revisions, up to `revision`. Returns how many of the events belong to them. */
  #checkComplete(revision: number, events: readonly ChangeView[]): number {
    let position = 0;
    for (const of of this.#changed(this.#known ?? 0, revision)) {
      for (const change of this.#changes(of).slice(this.#part)) {
        const event = events[position];
        if (event === undefined || textOf(event) !== textOf(change)) {
          const instead = event === undefined ? 'nothing' : textOf(event);
          const code = event !== undefined && !this.#isLater(event, change) ? 'EXTRA' : 'GAP';
          this.#violation(code, `received ${instead} instead of ${textOf(change)}`);
          return events.length;
        }
        position++;
      }
      this.#part = 0;
      this.#known = of;
    }
    this.#known = revision;
    return position;
  }

  /** Compares the events of a revision that the message delivers only in part. */
  #checkPartial(revision: number, rest: readonly ChangeView[]): void {
    const of = rest[0]?.revision;
    if (of === undefined) return;
    const changes = this.#changes(of).slice(of === revision + 1 ? this.#part : 0);
    // The events must all belong to the first incomplete revision, and must not include its last change.
    const fits = of === revision + 1 && rest.length < changes.length;
    const wrong = rest.findIndex((event, at) => changes[at] === undefined || textOf(event) !== textOf(changes[at]));
    if (!fits || wrong >= 0) {
      this.#violation(
        'EXTRA',
        `received the unexpected ${textOf(rest[Math.max(0, wrong)])} after revision ${revision}`,
      );
      return;
    }
    this.#part += rest.length;
  }

  #changes(revision: number): readonly ChangeView[] {
    const all = this.#applied(revision);
    if (all === undefined) this.#violation('AHEAD', `received revision ${revision}, which no member has applied`);
    return (all ?? []).filter((change) => domainOf(change).startsWith(this.#start.prefix));
  }

  /** Whether `event` really happened, but after `expected`. In that case `expected` was skipped. */
  #isLater(event: ChangeView, expected: ChangeView): boolean {
    const position = (change: ChangeView): number =>
      this.#changes(change.revision).findIndex((each) => textOf(each) === textOf(change));
    if (event.revision !== expected.revision) return event.revision > expected.revision && position(event) >= 0;
    return position(event) > position(expected);
  }

  #violation(code: string, text: string): void {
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
      const { domain, token, holder, metadata, ttlMs, grantedAtUnixMs, shared } = change.lease;
      return `${change.revision} granted ${JSON.stringify([domain, token, holder, metadata, ttlMs, grantedAtUnixMs, shared])}`;
    }
    case 'ended': {
      const { lease, reason, by, note, currentToken } = change.ended;
      return `${change.revision} ended ${JSON.stringify([lease.domain, lease.token, reason, by, note, currentToken])}`;
    }
    case 'queueChanged':
      return `${change.revision} queue ${change.domain} ${change.queueLength}`;
  }
}
